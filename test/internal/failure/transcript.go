// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failure

import (
	"maps"
	"slices"
	"strings"
)

// Event holds the fields of a go test -json line that describe what a test did. See go doc
// test2json.
type Event struct {
	Action, Test, Output string
}

// Transcript records one run of a package's tests.
type Transcript struct {
	Root    string // the absolute path of the repository
	Package string // as in Failure
	Command string // as in Failure
	Events  []Event
}

// Failures returns the failed tests, omitting the parents of failed subtests. Tests that were still
// running at a panic or timeout count as failed. It always returns at least one failure, so call it
// only if the package failed.
func (t Transcript) Failures() []Failure {
	var whole strings.Builder
	output, state := map[string][]string{}, map[string]string{}
	for _, e := range t.Events {
		switch e.Action {
		case "output":
			whole.WriteString(e.Output)
			output[e.Test] = append(output[e.Test], e.Output)
		case "run", "pause", "cont", "pass", "skip", "fail":
			state[e.Test] = e.Action
		}
	}

	isRunning := func(test string) bool { return state[test] == "run" || state[test] == "cont" }
	hasFailed := func(test string) bool { return state[test] == "fail" || isRunning(test) }
	failed := slices.DeleteFunc(slices.Sorted(maps.Keys(state)), func(test string) bool {
		return test == "" || !hasFailed(test)
	})
	if len(failed) == 0 {
		failed = []string{""}
	}

	var failures []Failure
	for _, test := range failed {
		if slices.ContainsFunc(failed, func(other string) bool { return strings.HasPrefix(other, test+"/") }) {
			continue
		}
		e := evidence{
			root: t.Root, dir: t.Package, test: test, isUnfinished: isRunning(test),
			own: strings.Join(output[test], ""), whole: whole.String(),
		}
		failures = append(failures, Failure{Package: t.Package, Test: test, Reason: e.reason(), Command: t.Command})
	}
	return failures
}
