// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// brokenPipeline succeeds, because only the status of its last program counts.
const brokenPipeline = "render:\n\t@absent-helm template | cat\n"

// config/default never replaces the output of make render in silence.
func TestSourceOfTheManifests(t *testing.T) {
	for name, tc := range map[string]struct{ makefile, wantSource, wantInWarning string }{
		"render target":       {makefile: renderRule, wantSource: "make render"},
		"no render target":    {makefile: "other:\n", wantSource: "config/default"},
		"missing program":     {makefile: brokenPipeline, wantSource: "config/default", wantInWarning: "absent-helm"},
		"rule for any target": {makefile: "%:\n\t@true\n", wantSource: "config/default", wantInWarning: "config/default is tested"},
		"no output":           {makefile: "render:\n\t@echo\n", wantSource: "config/default", wantInWarning: "config/default is tested"},
	} {
		p, err := Read(t.Context(), newStubProject(t, projectFiles{"Makefile": tc.makefile, "main.go": mainWithManager}), Options{})

		harness.Must(t, err)
		expect.Equal(t, name+": source", p.Source, tc.wantSource)
		expect.Equal(t, name+": has a warning", p.Warning != "", tc.wantInWarning != "")
		expect.Contains(t, name+": warning", p.Warning, tc.wantInWarning)
	}
}
