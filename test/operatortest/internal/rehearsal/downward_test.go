// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"io"
	"slices"
	"strings"
	"testing"
)

func TestGoKnowsTheMemoryLimit(t *testing.T) {
	rendered, err := output(t.Context(), example, "make", "--silent", "--no-print-directory", "render")
	if err != nil {
		t.Fatal(err)
	}
	for limit, want := range map[string]string{"memory: 128Mi": "128000000", "memory: 2Gi": "2048000000", "memory: 500M": "477000000", "cpu: 1": "32768000000"} {
		m, err := parse([]byte(strings.Replace(string(rendered), "memory: 128Mi", limit, 1)))
		if err != nil {
			t.Fatal(err)
		}
		if _, env := (&Rehearsal{options: Options{Log: io.Discard}, manifests: m}).commandLine(); !slices.Contains(env, "GOMEMLIMIT="+want) {
			t.Errorf("with the limit %s: got %q, want GOMEMLIMIT=%s", limit, env, want)
		}
	}
}
