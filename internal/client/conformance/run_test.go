// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the suite's own machinery. Play runs a case and records its steps, and Diff
// compares the steps from a real server with those from the fake client.

const defaultBehaviour fake.Behaviour = 0

func TestDiffReportsEachDifference(t *testing.T) {
	oneGet := func(answer string) []Step { return []Step{{Do: "get", Answer: json.RawMessage(answer)}} }
	tests := map[string]struct {
		server, fake []Step
		want         []string
	}{
		"null equals an absent field": {
			server: oneGet(`{"a":[1],"b":null}`), fake: oneGet(`{"a":[1]}`),
			want: nil,
		},
		"missing step": {
			server: oneGet(`1`), fake: nil,
			want: []string{"step 1 (get) is missing"},
		},
		"extra step": {
			server: oneGet(`1`), fake: append(oneGet(`1`), Step{Do: "list"}),
			want: []string{"step 2 (list) is unexpected"},
		},
		"extra, missing and different fields": {
			server: oneGet(`{"c":1,"d":1}`), fake: oneGet(`{"a":2,"b":2,"d":2}`),
			want: []string{
				"step 1 (get).answer.a: server nothing, fake 2",
				"step 1 (get).answer.b: server nothing, fake 2",
				"step 1 (get).answer.c: server 1, fake nothing",
				"step 1 (get).answer.d: server 1, fake 2",
			},
		},
		"type of an item": {
			server: oneGet(`[1,2]`), fake: oneGet(`[1,"2"]`),
			want: []string{`step 1 (get).answer[1]: server 2, fake "2"`},
		},
		"length of a list": {
			server: oneGet(`[1]`), fake: oneGet(`[1,2]`),
			want: []string{"step 1 (get).answer: server [1], fake [1,2]"},
		},
		"object instead of a list": {
			server: oneGet(`[]`), fake: oneGet(`{}`),
			want: []string{"step 1 (get).answer: server [], fake {}"},
		},
		"list instead of an object": {
			server: oneGet(`{}`), fake: oneGet(`[]`),
			want: []string{"step 1 (get).answer: server {}, fake []"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			expect.Equal(t, "differences", Diff(test.server, test.fake), test.want)
		})
	}
}

// Values that differ from run to run are recorded as placeholders. Replacing any more than that
// would hide real differences.
func TestOnlyWhatDiffersBetweenRunsIsReplaced(t *testing.T) {
	tests := map[string]struct{ value, want string }{
		"UIDs are numbered, even if one is a prefix of another": {
			value: `[{"uid":"X"},{"uid":"XY"},{"uid":"X"},{"uid":""},"XY"]`,
			want:  `[{"uid":"uid1"},{"uid":"uid2"},{"uid":"uid1"},{"uid":""},"uid2"]`,
		},
		"in a text, a version is replaced in parentheses but not as a bare number": {
			value: `[{"resourceVersion":"7"},"7 (7)"]`,
			want:  `[{"resourceVersion":"version1"},"7 (version1)"]`,
		},
		"generated name": {
			value: `{"generateName":"a-","name":"a-12345"}`,
			want:  `{"generateName":"a-","name":"a-#"}`,
		},
		"name with another prefix": {
			value: `{"generateName":"a-","name":"b-12345"}`,
			want:  `{"generateName":"a-","name":"b-12345"}`,
		},
		"name too short to be generated": {
			value: `{"generateName":"a-","name":"short"}`,
			want:  `{"generateName":"a-","name":"short"}`,
		},
		"empty items and an empty continue token": {
			value: `{"items":[],"metadata":{"continue":""}}`,
			want:  `{"items":null,"metadata":{}}`,
		},
		"continue token": {
			value: `{"items":[],"metadata":{"continue":"x"}}`,
			want:  `{"items":null,"metadata":{"continue":"token"}}`,
		},
		"continue outside the metadata": {
			value: `{"items":[],"spec":{"continue":"x"}}`,
			want:  `{"items":null,"spec":{"continue":"x"}}`,
		},
		"managedFields lose their times, and are sorted": {
			value: `{"managedFields":[{"b":1,"time":1},{"a":1}]}`,
			want:  `{"managedFields":[{"a":1},{"b":1}]}`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			recordValue := func(r *Run) { r.Say("fact", json.RawMessage(test.value)) }

			steps := Play(t, newFake(defaultBehaviour), Case{Run: recordValue})

			if len(steps) != 1 {
				t.Fatalf("got the steps %s, want one", short(steps))
			}
			expect.Equal(t, "name of the step", steps[0].Do, "fact")
			expect.Equal(t, "recorded JSON", short(steps[0].Answer), test.want)
		})
	}
}

// failureLog records the failures of a test, and lets it go on.
type failureLog struct {
	testing.TB
	lines []string
}

func (l *failureLog) Error(args ...any)                 { l.lines = append(l.lines, fmt.Sprint(args...)) }
func (l *failureLog) Fatalf(format string, args ...any) { l.Error(fmt.Sprintf(format, args...)) }

func awaitTwoEvents(r *Run) { r.Events(r.Watch(&corev1.ConfigMapList{}), 2) }

// A failure of a case's setup must fail the test, instead of being recorded as a step.
func TestCaseThatCannotRunFails(t *testing.T) {
	failures := &failureLog{TB: t}
	brokenClient := fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build() // knows no types

	steps := Play(failures, brokenClient, Case{Run: func(r *Run) {
		r.Made(r.configMap("a", "x")) // creates it as part of the setup
		awaitTwoEvents(r)
	}})

	// Play itself creates two namespaces.
	wantPrefixes := []string{"create namespace", "create namespace", "prepare the case", "the watch has ended"}
	if !slices.EqualFunc(failures.lines, wantPrefixes, strings.HasPrefix) {
		t.Errorf("got the failures %q, want them to begin with %q", failures.lines, wantPrefixes)
	}
	// A "plain" error is one that does not come from an API server.
	expect.Equal(t, "steps as JSON", short(steps), `[{"do":"watch","error":{"plain":true}}]`)
}

// When the first of two events does not come, the case does not wait for the second.
func TestMissingEventIsRecordedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		steps := Play(t, newFake(defaultBehaviour), Case{Run: awaitTwoEvents})

		expect.Equal(t, "steps as JSON", short(steps), `[{"do":"watch"},{"do":"no event came"}]`)
	})
}
