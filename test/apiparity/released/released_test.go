// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package released

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

// releases are the commits whose users must be able to upgrade, oldest first.
var releases = []string{
	"b45d54b", "bcd7b1e", "71265eb", "6849005", "64172a7", "fc9f192",
	"8468546", "d26eb40", "7b5d2b0", "6c3b400", "a612bb0", "cd2099e", "fb20fb3", "0573184",
}

// contradictions are the changes from one release that cannot be undone without breaking another, with the reasons.
var contradictions = map[string]string{
	"b45d54b: controller/priorityqueue: Causal[T comparable].Next: removed": withoutNext,
	"b45d54b: controller/priorityqueue: Causal[T].Next: removed":            withoutNext,

	"b45d54b: controller/priorityqueue: Causal[T].Next, method set of Traced: removed":                                                      ownNext,
	"b45d54b: controller/priorityqueue: (*Traced[T]).Next: changed from func(Taken[T]) (Taken[T], bool) to func(Taken[T]) (Taken[T], bool)": ownNext,

	"b45d54b: controller/priorityqueue: Traced: old is comparable, new is not": "Describe of bcd7b1e is a function",
	"bcd7b1e: client: Options: old is comparable, new is not":                  "Gates of b45d54b is a slice",
	"bcd7b1e: client: Outcome: old is comparable, new is not":                  "Body of b45d54b is a slice",

	`b45d54b: test/apiserver/controllers: Namespaces: value changed from "namespaces" to "namespace"`:                twoValues,
	`b45d54b: test/apiserver/controllers: ServiceAccounts: value changed from "serviceaccounts" to "serviceaccount"`: twoValues,
}

const (
	withoutNext = "queues that were written for bcd7b1e do not have the method"
	ownNext     = "*Traced declares the method, because it cannot get it from Causal"
	twoValues   = "the constant has the value of bcd7b1e, and both values are accepted as names"
)

// TestExportedNames fails for each change after which a program that was written for a release may not compile.
func TestExportedNames(t *testing.T) {
	var found []string
	for _, m := range modules {
		compiled := compiledPackages(t, m)
		for _, commit := range releases {
			old := releasedPackages(t, filesOf(t, commit), m, compiled)
			if len(old) == 0 {
				t.Errorf("%s has no packages in %s", commit, m.dir)
			}
			for dir, before := range old {
				now, err := compiled.Import(before.Path())
				if err != nil {
					t.Errorf("%s: %s: %v", commit, dir, err)
					continue
				}
				for _, change := range apidiff.Changes(before, now).Changes {
					// make release sets this constant in the tagged tree.
					stamped := dir == "test/envtest/program" && strings.HasPrefix(change.Message, "Version: value changed")
					if !change.Compatible && !stamped {
						found = append(found, commit+": "+dir+": "+change.Message)
					}
				}
			}
		}
	}
	slices.Sort(found)
	for _, change := range found {
		if contradictions[change] == "" {
			t.Error(change)
		}
	}
	if t.Failed() {
		t.Log("keep what was released and mark it as deprecated: see docs/compatibility.md")
	}
	for change := range contradictions {
		if !slices.Contains(found, change) {
			t.Errorf("this contradiction does not exist: %s", change)
		}
	}
}

// documentedTarget matches the targets that make help lists.
var documentedTarget = regexp.MustCompile(`(?m)^([a-z-]+):.*## `)

var includeLine = regexp.MustCompile(`(?m)^include (\S+)$`)

// readMakefile returns a Makefile of the checkout, followed by the files that it includes.
func readMakefile(t *testing.T, name string) []byte {
	text, err := fs.ReadFile(os.DirFS(root), name)
	must(t, err)
	for _, line := range includeLine.FindAllStringSubmatch(string(text), -1) {
		included, err := fs.ReadFile(os.DirFS(root), path.Join(path.Dir(name), line[1]))
		must(t, err)
		text = append(text, included...)
	}
	return text
}

func TestMakeTargets(t *testing.T) {
	for _, name := range []string{"Makefile", "examples/operator/Makefile"} {
		now := readMakefile(t, name)
		for _, commit := range releases {
			before, err := fs.ReadFile(filesOf(t, commit), name)
			must(t, err)
			targets := documentedTarget.FindAllStringSubmatch(string(before), -1)
			if len(targets) == 0 {
				t.Errorf("%s: %s has no targets", commit, name)
			}
			for _, target := range targets {
				if !regexp.MustCompile(`(?m)^` + target[1] + `:`).Match(now) {
					t.Errorf("%s: %s: the target %s was removed", commit, name, target[1])
				}
			}
		}
	}
}
