// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// brokenPipeline succeeds, because only the status of its last program counts.
const brokenPipeline = "render:\n\t@absent-helm template | cat\n"

// config/default never replaces the output of make render in silence.
func TestSourceOfTheManifests(t *testing.T) {
	for name, tc := range map[string]struct{ makefile, wantSource, wantInWarning string }{
		"render target":    {makefile: renderRule, wantSource: "make render"},
		"no render target": {makefile: "other:\n", wantSource: "config/default"},
		"missing program":  {makefile: brokenPipeline, wantSource: "config/default", wantInWarning: "absent-helm"},
		"no output":        {makefile: "render:\n\t@echo\n", wantSource: "config/default", wantInWarning: "config/default is tested"},
	} {
		p, err := Read(t.Context(), newStubProject(t, projectFiles{"Makefile": tc.makefile, "main.go": mainWithManager}))

		harness.Must(t, err)
		expect.Equal(t, name+": source", p.Source, tc.wantSource)
		expect.Equal(t, name+": has a warning", strings.Join(p.Warnings(), "") != "", tc.wantInWarning != "")
		expect.Contains(t, name+": warning", strings.Join(p.Warnings(), ""), tc.wantInWarning)
	}
}

// make can accept render without such a target, and that is no reason for a warning. But a directory
// that keeps a real target from running is one.
func TestImplicitRenderTarget(t *testing.T) {
	for name, tc := range map[string]struct {
		files        projectFiles
		wantWarnings int
	}{
		"directory":            {files: projectFiles{"render/a.txt": "a"}},
		"rule for any target":  {files: projectFiles{"Makefile": "%:\n\t@true\n"}},
		"directory and target": {files: projectFiles{"render/a.txt": "a", "Makefile": renderRule}, wantWarnings: 1},
	} {
		tc.files["main.go"] = mainWithManager

		p, err := Read(t.Context(), newStubProject(t, tc.files))

		harness.Must(t, err)
		expect.Equal(t, name+": warnings", len(p.Warnings()), tc.wantWarnings)
	}
}
