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

// TestWorkloadsReachGoals guards against a comparison that passes because neither library gets anywhere.
func TestWorkloadsReachGoals(t *testing.T) {
	for seed := range uint64(4 * len(workloads)) {
		s := newScript(seed)
		s.faults, s.incidents = nil, nil
		o := play(t, s, controllerRuntime, 0)
		want := 1
		switch w := s.workload.(type) {
		case cachedReads:
			want = 3 + 2*len(w.Changes)
		case clientCalls:
			want = 2 * len(w)
		case lookups:
			want = len(w)
		case operator:
			if want = len(w.Changes); !w.Elect {
				want++
			}
		}
		if len(o.goals) < want || o.ended < o.length {
			t.Errorf("without failures, want %d goals and no end:\n%s\n%s", want, s, o.format(80))
		}
	}
}

func TestBeyondJitter(t *testing.T) {
	good := func() *outcome {
		return &outcome{length: time.Hour, ended: time.Hour, goals: map[string]time.Duration{"goal": time.Minute}, requests: make([]time.Duration, 10)}
	}
	for name, c := range map[string]struct {
		spoil func(o *outcome, round int)
		want  int
	}{
		"sooner":                     {func(o *outcome, _ int) { o.goals["goal"] = 0 }, 0},
		"later":                      {func(o *outcome, _ int) { o.goals["goal"] += 2 * slack }, 1},
		"later in all but one round": {func(o *outcome, round int) { o.goals["goal"] *= time.Duration(rounds - round) }, 0},
		"never":                      {func(o *outcome, _ int) { clear(o.goals) }, 1},
		"ends":                       {func(o *outcome, _ int) { o.ended /= 2 }, 1},
		"twice the requests":         {func(o *outcome, _ int) { o.requests = make([]time.Duration, 20) }, 0},
		"more than that":             {func(o *outcome, _ int) { o.requests = make([]time.Duration, 21) }, 1},
	} {
		worse, _, _ := beyondJitter(func(round int) (ours, theirs *outcome) {
			ours = good()
			c.spoil(ours, round)
			return ours, good()
		})
		if len(worse) != c.want {
			t.Errorf("%s: got %q, want %d differences", name, worse, c.want)
		}
	}
}

func TestBeyondLuck(t *testing.T) {
	good := &outcome{length: time.Hour, ended: time.Hour, goals: map[string]time.Duration{"goal": 0}}
	bad := &outcome{length: time.Hour} // ends, and misses the goal
	for _, c := range []struct{ lost, won, want int }{{32, 0, 2}, {8, 0, 2}, {26, 6, 2}, {7, 0, 1}, {0, 0, 1}, {18, 14, 0}} {
		worse, _ := beyondLuck(differences(bad, good), func(round int) (ours, theirs *outcome) {
			switch {
			case round < c.lost:
				return bad, good
			case round < c.lost+c.won:
				return good, bad
			}
			return good, good
		})
		if len(worse) != c.want {
			t.Errorf("%+v: got %q", c, worse)
		}
	}
}

func TestServerIsStrict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{objects: 5, streams: streamsInvalid}
		n := newNetwork(s, &outcome{}, 0)
		n.server.put("secrets", &corev1.Secret{ObjectMeta: named("other")})
		n.server.compacted, n.server.cacheStart = 2, 4
		for query, want := range map[string]string{
			"":                                       "5 at 6",
			"limit=2":                                "2 at 6",
			"limit=2&continue=6_4":                   "1 at 6",
			"limit=2&continue=1_1":                   "status 410",
			"limit=2&continue=6_4&resourceVersion=6": "status 400",
			"limit=2&resourceVersion=0":              "5 at 5",
			"limit=9&resourceVersion=3":              "3 at 3",
			"limit=9&resourceVersion=1":              "status 410",
			"resourceVersion=1":                      "5 at 5",
			"resourceVersion=6":                      "status 504",
			"watch=true&resourceVersion=3":           "ERROR",
			"watch=true&resourceVersion=4":           "ADDED",
			"watch=true&resourceVersion=5&allowWatchBookmarks=true":               "BOOKMARK",
			"watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan": "status 422",
		} {
			resp := must(n.RoundTrip(must(http.NewRequest(http.MethodGet, "/api/v1/configmaps?"+query, nil))))
			var body struct {
				Type     string
				Metadata metav1.ListMeta
				Items    []corev1.ConfigMap
			}
			if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
				t.Fatal(err)
			}
			got := body.Type
			if resp.StatusCode != http.StatusOK {
				got = fmt.Sprint("status ", resp.StatusCode)
			} else if got == "" {
				got = fmt.Sprint(len(body.Items), " at ", body.Metadata.ResourceVersion)
			}
			if got != want {
				t.Errorf("?%s: got %s, want %s", query, got, want)
			}
		}
	})
}
