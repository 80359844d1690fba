// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

// If the operator logs which type its scheme lacks, the type is recorded so that the operator can
// be rebuilt with it. The error that follows in the log does not fail the run.
func TestLogNamesTypes(t *testing.T) {
	const message = "A type is not in the scheme; to use it, call AddToScheme of its package"
	lineByFormat := map[string]string{
		"JSON":    `{"level":"info","msg":"` + message + `","type":"Job","package":"k8s.io/api/batch/v1"}`,
		"console": "INFO\t" + message + "\t" + `{"type": "Job", "package": "k8s.io/api/batch/v1"}`,
		"slog":    `level=INFO msg="` + message + `" type=Job package=k8s.io/api/batch/v1`,
	}
	for format, line := range lineByFormat {
		log := newLog(t, Options{}).NewProcess()

		log.read([]byte(line))
		log.read([]byte("no kind is registered for the type v1.Job in scheme"))

		want := []missing.Type{{Path: "k8s.io/api/batch/v1", Name: "Job"}}
		expect.Equal(t, format+": missing types", log.TakeTypes(), want)
		expect.ErrorIs(t, format+": signal to rebuild", log.Incomplete().Err(), context.Canceled)
	}
}

// A log line that reveals a mistake in the project fails the run, with advice.
func TestLogEndsTheRun(t *testing.T) {
	// This project's API types have the fields phase and html. Its CRD has only html.
	dir := t.TempDir()
	const apiTypes = `json:"phase,omitempty" json:"html"`
	harness.Must(t, os.CopyFS(filepath.Join(dir, "config"), os.DirFS(exampleDir+"/config")))
	harness.Must(t, os.MkdirAll(filepath.Join(dir, "api/v1"), 0o755))
	harness.Must(t, os.WriteFile(filepath.Join(dir, "api/v1/a.go"), []byte(apiTypes), 0o600))

	const staleCRD = "the field phase, which is not in its CRD: run make generate"
	for _, tc := range []struct{ line, wantFailure string }{
		{
			line:        "no kind is registered for the type v1.Job in scheme",
			wantFailure: "v1.Job is not in the operator's scheme",
		},
		{
			line:        "no kind is registered for the type v1.Site in scheme",
			wantFailure: "Scheme: mgr.GetScheme()",
		},
		{line: `{"msg":"unknown field \"status.phase\"","group":"a.io"}`, wantFailure: staleCRD},
		{line: "typed patch object: .spec.phase: field not declared in schema", wantFailure: staleCRD},
		// Regenerating the CRD would not add these two fields, so the run continues.
		{line: `{"msg":"unknown field \"spec.template.metadata.generation\""}`},
		{line: `{"msg":"unknown field \"spec.html\"","controller":"of others"}`},
	} {
		var runErr error
		log := New(Options{Dir: dir, Fail: func(err error) { runErr = err }}).NewProcess()

		log.read([]byte(tc.line))

		if tc.wantFailure == "" {
			expect.ErrorIs(t, tc.line, runErr, nil)
		} else {
			expect.Contains(t, tc.line, fmt.Sprint(runErr), tc.wantFailure)
		}
	}
}
