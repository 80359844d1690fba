// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/kubernetes/scheme"
)

var update = flag.Bool("update", false, "record the outcomes of this library, and write README.md")

const (
	outcomesFile = "outcomes.json"
	tableFile    = "README.md"
	listFile     = "../../../compat/differences.md"
	minCases     = 120 // the minimum number of cases
)

// outcomes is the content of outcomes.json: case → library → notes.
type outcomes map[string]map[string]string

func readOutcomes(t *testing.T) outcomes {
	t.Helper()
	b, err := os.ReadFile(outcomesFile)
	if os.IsNotExist(err) && *update {
		return outcomes{}
	}
	must(t, err)
	var k outcomes
	must(t, json.Unmarshal(b, &k))
	return k
}

// allCases returns the cases by full name.
func allCases(t *testing.T) map[string]testCase {
	t.Helper()
	all := map[string]testCase{}
	for _, cases := range [][]testCase{
		clientCases(), fakeCases(), cacheCases(), controllerCases(), managerCases(), webhookCases(),
		errorCases(), detailCases(), manifestCases(), processCases(), lifecycleCases(), clusterOptionCases(), guestCases(),
	} {
		for _, c := range cases {
			name := c.area + ": " + c.name
			if _, twice := all[name]; twice {
				t.Fatalf("two cases have the name %q", name)
			}
			all[name] = c
		}
	}
	return all
}

// TestCases runs every case with the library that this program was compiled with.
func TestCases(t *testing.T) {
	all, k, lib := allCases(t), readOutcomes(t), library()
	known := len(scheme.Scheme.AllKnownTypes())
	var mu sync.Mutex
	seen := map[string]string{}
	t.Run(lib, func(t *testing.T) {
		for _, name := range slices.Sorted(maps.Keys(all)) {
			t.Run(name, func(t *testing.T) {
				if all[name].area != processArea {
					t.Parallel()
				}
				o := &outcome{}
				all[name].run(t, o)
				if len(o.notes) == 0 {
					t.Fatal("the case recorded nothing")
				}
				mu.Lock()
				seen[name] = o.String()
				mu.Unlock()
				if want := k[name][lib]; !*update && o.String() != want {
					t.Errorf("outcome of %s:\n\t%s\nrecorded outcome:\n\t%s", lib, o, want)
				}
			})
		}
	})
	if n := len(scheme.Scheme.AllKnownTypes()); n != known {
		t.Errorf("the cases added %d types to client-go's scheme, which other cases read without a lock: use another scheme", n-known)
	}
	if !*update || t.Failed() {
		return
	}
	for name, notes := range seen {
		if k[name] == nil {
			k[name] = map[string]string{}
		}
		k[name][lib] = notes
	}
	maps.DeleteFunc(k, func(name string, _ map[string]string) bool { _, ok := all[name]; return !ok })
	b, err := json.MarshalIndent(k, "", "\t")
	must(t, err)
	must(t, os.WriteFile(outcomesFile, append(b, '\n'), 0o666))
	must(t, os.WriteFile(tableFile, []byte(table(all, k)), 0o666))
}

// TestRecorded checks that the recorded outcomes are complete, that compat/differences.md lists each difference, and that README.md shows
// the differences.
func TestRecorded(t *testing.T) {
	all, k, listed := allCases(t), readOutcomes(t), differences(t)
	if len(all) < minCases {
		t.Errorf("%d cases, want at least %d", len(all), minCases)
	}
	for name, c := range all {
		theirs, ours := k[name]["controller-runtime"], k[name]["wherry"]
		switch {
		case theirs == "" || ours == "":
			t.Errorf("%s: not observed on both libraries; run make behaviour", name)
		case theirs != ours && c.why == "":
			t.Errorf("%s: the libraries differ, and the case does not say why\n\tcontroller-runtime: %s\n\twherry:             %s", name, theirs, ours)
		case theirs == ours && c.why != "":
			t.Errorf("%s: the libraries agree, but the case says why they differ", name)
		case theirs != ours && !listed(c.why):
			t.Errorf("%s: the libraries differ, and compat/differences.md does not say %q", name, c.why)
		}
	}
	for name := range k {
		if _, ok := all[name]; !ok {
			t.Errorf("there is an outcome for %q, which is not a case", name)
		}
	}
	b, err := os.ReadFile(tableFile)
	must(t, err)
	if string(b) != table(all, k) {
		t.Errorf("%s does not show the recorded outcomes; run make behaviour", tableFile)
	}
}

// differences returns a function that reports whether compat/differences.md contains a text, apart from letter case, line breaks and
// backquotes.
func differences(t *testing.T) (listed func(string) bool) {
	t.Helper()
	plain := func(s string) string {
		return strings.Join(strings.Fields(strings.ToLower(strings.ReplaceAll(s, "`", ""))), " ")
	}
	b, err := os.ReadFile(listFile)
	must(t, err)
	list := plain(string(b))
	return func(text string) bool { return strings.Contains(list, plain(text)) }
}

// table returns the content of README.md.
func table(all map[string]testCase, k outcomes) string {
	var b strings.Builder
	differ := 0
	for _, c := range all {
		if c.why != "" {
			differ++
		}
	}
	fmt.Fprintf(&b, `# Behaviour of both libraries

Written by `+"`make behaviour`"+`; do not edit. %d cases run on controller-runtime v0.25 and on Wherry.
Both behave alike in %d: [outcomes.json](outcomes.json) has those. The table contains the others, with their words in the [list of differences](../../../compat/differences.md).
`, len(all), len(all)-differ)
	fmt.Fprintf(&b, "\n## Where they differ\n\n| case | controller-runtime v0.25 | Wherry | why |\n|---|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if c := all[name]; c.why != "" {
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", cell(name), cell(k[name]["controller-runtime"]), cell(k[name]["wherry"]), cell(c.why))
		}
	}
	return b.String()
}

func cell(s string) string {
	return strings.NewReplacer("|", "\\|", "\n", " ", "<", "&lt;").Replace(s)
}
