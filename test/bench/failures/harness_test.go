// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// These tests check the parts on which TestNeverWorse relies: the workloads, the comparison of two
// runs, and the in-memory API server.

// Without faults, each workload reaches its goals. Otherwise, TestNeverWorse could pass because
// neither library gets anywhere.
func TestWorkloadsReachGoals(t *testing.T) {
	const seedsPerWorkload = 4
	for seed := range uint64(seedsPerWorkload * len(workloads)) {
		s := newScript(seed)
		s.faults, s.incidents = nil, nil

		result := runScript(t, s, controllerRuntime, 0)

		log := result.formatLog(maxLogLines)
		if got, want := len(result.goals), goalsWithoutFaults(s.workload); got < want {
			t.Errorf("seed %d: reached %d goals, want at least %d:\n%s\n%s", seed, got, want, s, log)
		}
		if result.endedEarly() {
			t.Errorf("seed %d: ended at %s, want %s:\n%s\n%s", seed, result.ended, s.length, s, log)
		}
	}
}

// goalsWithoutFaults returns the least number of goals that a workload must reach.
func goalsWithoutFaults(w workload) int {
	switch w := w.(type) {
	case cachedReads:
		// The sync, the first List and the last List. Both the handler and Get see each change.
		return 3 + 2*len(w.Changes)
	case clientCalls:
		return 2 * len(w) // each call returns and succeeds
	case lookups:
		return len(w)
	case operator:
		if w.Elect {
			return len(w.Changes)
		}
		return len(w.Changes) + 1 // the label is restored
	default:
		return 1
	}
}

// A late goal, an early end or too many requests count as a difference, but only if they show in
// every round.
func TestBeyondJitter(t *testing.T) {
	baseline := func() *outcome {
		return &outcome{
			length:   time.Hour,
			ended:    time.Hour,
			goals:    map[string]time.Duration{"goal": time.Minute},
			requests: make([]time.Duration, 10),
		}
	}
	tests := map[string]struct {
		changeOurs      func(o *outcome, round int)
		wantDifferences int
	}{
		"sooner": {
			changeOurs:      func(o *outcome, _ int) { o.goals["goal"] = 0 },
			wantDifferences: 0,
		},
		"later": {
			changeOurs:      func(o *outcome, _ int) { o.goals["goal"] += 2 * slack },
			wantDifferences: 1,
		},
		"later in all but the last round": {
			changeOurs:      func(o *outcome, round int) { o.goals["goal"] *= time.Duration(rounds - round) },
			wantDifferences: 0,
		},
		"never": {
			changeOurs:      func(o *outcome, _ int) { clear(o.goals) },
			wantDifferences: 1,
		},
		"ends early": {
			changeOurs:      func(o *outcome, _ int) { o.ended /= 2 },
			wantDifferences: 1,
		},
		"twice the requests": {
			changeOurs:      func(o *outcome, _ int) { o.requests = make([]time.Duration, 20) },
			wantDifferences: 0,
		},
		"more than twice the requests": {
			changeOurs:      func(o *outcome, _ int) { o.requests = make([]time.Duration, 21) },
			wantDifferences: 1,
		},
	}
	for name, test := range tests {
		found, _, _ := differencesBeyondJitter(func(round int) (ours, theirs *outcome) {
			ours = baseline()
			test.changeOurs(ours, round)
			return ours, baseline()
		})

		if len(found) != test.wantDifferences {
			t.Errorf("%s: got %q, want %d differences", name, found, test.wantDifferences)
		}
	}
}

// A difference counts if Wherry loses a quarter of the 32 similar scripts, and four times as many
// as it wins. An early end needs only the second condition.
func TestBeyondLuck(t *testing.T) {
	good := &outcome{length: time.Hour, ended: time.Hour, goals: map[string]time.Duration{"goal": 0}}
	bad := &outcome{length: time.Hour} // ends early, and misses the goal

	const neither, onlyEnd, endAndGoal = 0, 1, 2 // numbers of differences
	tests := map[string]struct{ losses, wins, want int }{
		"loses all":             {losses: 32, want: endAndGoal},
		"loses a quarter":       {losses: 8, want: endAndGoal},
		"seldom wins":           {losses: 26, wins: 6, want: endAndGoal},
		"loses under a quarter": {losses: 7, want: onlyEnd},
		"loses none":            {losses: 0, want: onlyEnd},
		"wins almost as often":  {losses: 18, wins: 14, want: neither},
	}
	for name, test := range tests {
		runSimilar := func(round int) (ours, theirs *outcome) {
			switch {
			case round < test.losses:
				return bad, good
			case round < test.losses+test.wins:
				return good, bad
			default:
				return good, good
			}
		}

		worse, _ := separateBadLuck(compareRuns(bad, good), runSimilar)

		if len(worse) != test.want {
			t.Errorf("%s: got %q, want %d differences", name, worse, test.want)
		}
	}
}

// The in-memory server follows kube-apiserver's rules for versions and pages. A lenient server
// would hide a library's wrong requests.
func TestServerIsStrict(t *testing.T) {
	tests := []struct{ query, want string }{
		// Lists from etcd. A continue token is VERSION_OFFSET.
		{query: "", want: "5 items at version 6"},
		{query: "limit=2", want: "2 items at version 6"},
		{query: "limit=2&continue=6_4", want: "1 items at version 6"},
		{query: "limit=9&resourceVersion=3", want: "3 items at version 3"},
		// etcd has compacted version 1.
		{query: "limit=2&continue=1_1", want: "status 410"},
		{query: "limit=9&resourceVersion=1", want: "status 410"},
		// A continue token and a version exclude each other.
		{query: "limit=2&continue=6_4&resourceVersion=6", want: "status 400"},
		// Lists from the watch cache, which ignores the limit at version 0.
		{query: "limit=2&resourceVersion=0", want: "5 items at version 5"},
		{query: "resourceVersion=1", want: "5 items at version 5"},
		{query: "resourceVersion=6", want: "status 504"},
		// Watches from a version that is too old, the oldest possible, and the newest.
		{query: "watch=true&resourceVersion=3", want: "event ERROR"},
		{query: "watch=true&resourceVersion=4", want: "event ADDED"},
		{query: "watch=true&resourceVersion=5&allowWatchBookmarks=true", want: "event BOOKMARK"},
		// This server has no streamed lists.
		{query: "watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan", want: "status 422"},
	}
	synctest.Test(t, func(t *testing.T) {
		// Versions 1 to 5 are ConfigMaps. Version 6 is a Secret, which their watch cache never sees.
		network := newNetwork(&script{objects: 5, streams: streamsInvalid}, &outcome{}, 0)
		network.server.put("secrets", &corev1.Secret{ObjectMeta: objectMeta("other")})
		network.server.compacted = 2
		network.server.cacheStart = 4

		for _, test := range tests {
			req := must(http.NewRequest(http.MethodGet, "/api/v1/configmaps?"+test.query, nil))
			resp := must(network.RoundTrip(req))

			if got := describeResponse(t, resp); got != test.want {
				t.Errorf("?%s: got %s, want %s", test.query, got, test.want)
			}
		}
	})
}

// describeResponse summarizes an error, the first event of a watch, or a list.
func describeResponse(t *testing.T, resp *http.Response) string {
	t.Helper()
	var body struct {
		Type     string
		Metadata metav1.ListMeta
		Items    []corev1.ConfigMap
	}
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		t.Fatal(err)
	}

	switch {
	case resp.StatusCode != http.StatusOK:
		return fmt.Sprint("status ", resp.StatusCode)
	case body.Type != "":
		return "event " + body.Type
	default:
		return fmt.Sprintf("%d items at version %s", len(body.Items), body.Metadata.ResourceVersion)
	}
}
