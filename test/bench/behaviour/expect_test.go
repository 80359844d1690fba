// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"fmt"
	"strings"
	"testing"
)

// This file lets a case state its expected results where it observes them.
//
// A case runs once on each library, and is judged twice: expect checks each observation, and
// TestCases compares the full text of all of them with outcomes.json.
//
// To add a case, write a function, list it at the top of its file, and run make behaviour. If the
// libraries differ, use perLibrary, and quote compat/differences.md in the field why. Names and
// labels are part of outcomes.json. To repeat a case, add a flag like this to a command in doc.go:
//
//	-run 'TestCases/.*/setup:_a_nil_channel'

// perLibrary is an expected value that differs between controller-runtime and Wherry.
type perLibrary struct{ upstream, wherry any }

// containing is an expected value for a long text, which must have all of these substrings.
type containing []string

// expect records an observation under a label, and checks that it prints as want does. want may
// also be a perLibrary or a containing. An error prints as its kind: "ok" for nil, a reason such as
// "NotFound", or just "error". See verdict.
func (o *outcome) expect(t *testing.T, label string, got, want any) {
	t.Helper()
	text := fmt.Sprint(got)
	if err, isError := got.(error); isError || got == nil {
		text = verdict(err)
	}
	o.note(label, text)

	if both, differs := want.(perLibrary); differs {
		want = both.upstream
		if onWherry() {
			want = both.wherry
		}
	}
	if substrings, partial := want.(containing); partial {
		for _, substring := range substrings {
			if !strings.Contains(text, substring) {
				t.Errorf("%s: got %q, want it to contain %q", label, text, substring)
			}
		}
	} else if text != fmt.Sprint(want) {
		t.Errorf("%s: got %q, want %q", label, text, fmt.Sprint(want))
	}
}

// expectErrorContains checks that the text of err contains want. It records only that part, because
// the libraries may add different context.
func (o *outcome) expectErrorContains(t *testing.T, label string, err error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%s: got error %v, want it to contain %q", label, err, want)
		return
	}
	o.note(label, want)
}

// expectErrorPrefix is like expectErrorContains, but the text must start with want.
func (o *outcome) expectErrorPrefix(t *testing.T, label string, err error, want string) {
	t.Helper()
	if !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("%s: got error %v, want it to start with %q", label, err, want)
		return
	}
	o.note(label, want)
}

// expectNoPanic checks that f returns.
func (o *outcome) expectNoPanic(t *testing.T, label string, f func()) {
	t.Helper()
	o.expect(t, label, tried(f), "ok")
}

func onWherry() bool { return library() == "wherry" }

// inArea sets the area of the cases, which is the first part of their names in outcomes.json.
func inArea(area string, cases []testCase) []testCase {
	for i := range cases {
		cases[i].area = area
	}
	return cases
}
