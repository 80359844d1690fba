// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// In these tests, the requirement on a library stands for an ordinary line of go.mod, and the one on
// Wherry for a pin.
const (
	libraryKey = "require example.com/lib"
	pinKey     = "require " + origin.Root
)

// After several runs of a migration, the record holds the line that Undo must go back to.
func TestRecordOfSeveralRuns(t *testing.T) {
	v1, v2, v3, v4 := directive{Value: "v1.1.0"}, directive{Value: "v1.2.0"}, directive{Value: "v1.3.0"}, directive{Value: "v1.4.0"}
	v2WithComment := directive{Value: "v1.2.0", Beside: "// mine"}
	tests := map[string]struct {
		key  string
		runs []change // the line before and after each run
		want change
	}{
		"unchanged line":            {key: libraryKey, runs: []change{{v1, v1}}, want: change{}},
		"line changed twice":        {key: libraryKey, runs: []change{{v1, v2}, {v2, v3}}, want: change{v1, v3}},
		"line edited, then changed": {key: libraryKey, runs: []change{{v1, v2}, {v3, v4}}, want: change{v3, v4}},
		"line edited, then left":    {key: libraryKey, runs: []change{{v1, v2}, {v3, v3}}, want: change{v1, v2}},
		"line added in a later run": {key: libraryKey, runs: []change{{}, {To: v1}}, want: change{To: v1}},

		"unchanged pin":            {key: pinKey, runs: []change{{v1, v1}}, want: change{v1, v1}},
		"pin edited, then changed": {key: pinKey, runs: []change{{v1, v2}, {v3, v4}}, want: change{v1, v4}},
		"pin with a later comment": {key: pinKey, runs: []change{{v1, v2}, {v2WithComment, v2WithComment}}, want: change{v1, v2}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			r := &record{Changes: map[string]change{}}

			for _, run := range tc.runs {
				r.add(map[string]directive{tc.key: run.From}, map[string]directive{tc.key: run.To})
			}

			if got := r.Changes[tc.key]; got != tc.want {
				t.Errorf("recorded change = %+v, want %+v", got, tc.want)
			}
		})
	}
}

// Reverting a line loses neither a version nor a comment of the user's. Only a pin is always reverted.
func TestRevertOfOneLine(t *testing.T) {
	raised := change{From: directive{Value: "v1.1.0", Beside: "// old"}, To: directive{Value: "v1.2.0"}}
	added := change{To: directive{Value: "v1.2.0", Beside: "// indirect"}}
	removed := change{From: directive{Value: "v1.1.0"}}
	tests := map[string]struct {
		key           string
		recorded      change
		current, want string // go.mod, in which KEY stands for the key
	}{
		"raised":                  {key: libraryKey, recorded: raised, current: "KEY v1.2.0", want: "KEY v1.1.0 // old"},
		"raised, then commented":  {key: libraryKey, recorded: raised, current: "KEY v1.2.0 // mine", want: "KEY v1.1.0 // mine"},
		"raised, then raised":     {key: libraryKey, recorded: raised, current: "KEY v1.3.0", want: "KEY v1.3.0"},
		"raised, then removed":    {key: libraryKey, recorded: raised, current: "", want: ""},
		"added":                   {key: libraryKey, recorded: added, current: "KEY v1.2.0 // indirect", want: ""},
		"added, then made direct": {key: libraryKey, recorded: added, current: "KEY v1.2.0", want: "KEY v1.2.0"},
		"removed":                 {key: libraryKey, recorded: removed, current: "", want: "KEY v1.1.0"},
		"removed, then added":     {key: libraryKey, recorded: removed, current: "KEY v1.3.0", want: "KEY v1.3.0"},

		"pin raised, then raised":   {key: pinKey, recorded: raised, current: "KEY v1.3.0 // mine", want: "KEY v1.1.0 // mine"},
		"pin added, then commented": {key: pinKey, recorded: added, current: "KEY v1.3.0 // mine", want: "// mine"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			mod, err := modfile.Parse("go.mod", []byte(strings.ReplaceAll(tc.current, "KEY", tc.key)), nil)
			must(t, err)
			r := &record{Changes: map[string]change{tc.key: tc.recorded}}

			must(t, r.revert(mod))

			got := strings.TrimSpace(string(modfile.Format(mod.Syntax)))
			if want := strings.ReplaceAll(tc.want, "KEY", tc.key); got != want {
				t.Errorf("go.mod = %q, want %q", got, want)
			}
		})
	}
}
