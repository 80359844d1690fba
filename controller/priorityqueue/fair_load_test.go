// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// These tests simulate a busy queue with one worker, in virtual time. After a minute a new tenant
// joins, and the tests measure how long its keys take. A key has the form tenant/number.

package priorityqueue

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	lowPriority   = -100 // what handlers use for the initial list
	reconcileTime = 100 * time.Millisecond
)

// A workload describes the tenants of a simulation.
type workload struct {
	floodKeys    int // of one tenant, which adds each again at once, with priority 0
	pollers      pollers
	joinPriority int // of the new tenant's keys
}

// pollers are tenants that add each of their keys again after an interval.
type pollers struct {
	tenants, keysEach int
	interval          time.Duration
	priority          int
}

func tenantBeforeSlash(key string) string {
	tenant, _, _ := strings.Cut(key, "/")
	return tenant
}

// addBackgroundKeys adds the flood, and spreads the pollers' keys evenly over their first interval.
func (w workload) addBackgroundKeys(q PriorityQueue[string]) {
	for i := range w.floodKeys {
		q.Add(fmt.Sprint("flood/", i))
	}
	pollingKeys := w.pollers.tenants * w.pollers.keysEach
	for i := range pollingKeys {
		key := fmt.Sprintf("poller%d/%d", i%w.pollers.tenants, i)
		firstPoll := w.pollers.interval * time.Duration(i) / time.Duration(pollingKeys)
		q.AddWithOpts(AddOpts{Priority: &w.pollers.priority, After: firstPoll}, key)
	}
}

// timeToJoin returns the time until all keys of the new tenant are done. It gives up after an hour.
func (w workload) timeToJoin(t *testing.T, newKeys int, opts ...Opt[string]) (elapsed time.Duration) {
	synctest.Test(t, func(*testing.T) {
		q := New("", opts...)
		defer q.ShutDown()
		w.addBackgroundKeys(q)
		for i := range newKeys {
			q.AddWithOpts(AddOpts{Priority: &w.joinPriority, After: time.Minute}, fmt.Sprint("new/", i))
		}
		joinedAt := time.Now().Add(time.Minute)

		remaining := newKeys
		for remaining > 0 && elapsed < time.Hour {
			key, _ := q.Get()
			time.Sleep(reconcileTime)
			switch tenantBeforeSlash(key) {
			case "new":
				remaining--
			case "flood":
				q.Add(key)
			default:
				q.AddWithOpts(AddOpts{Priority: &w.pollers.priority, After: w.pollers.interval}, key)
			}
			q.Done(key)
			elapsed = time.Since(joinedAt)
		}
	})
	return elapsed
}

// Taking turns slows down a tenant with many keys. But once they have waited for ageAfter, they get
// every second turn, so from then on FairBy at most doubles their time.
func TestFairIsNeverMuchWorse(t *testing.T) {
	const newKeys = 200
	workloads := map[string]workload{
		"a flood, and tenants that poll": {
			floodKeys: 20, joinPriority: lowPriority,
			pollers: pollers{tenants: 10, keysEach: 1, interval: 30 * time.Second, priority: lowPriority},
		},
		"tenants that poll many keys": {
			floodKeys: 20, joinPriority: lowPriority,
			pollers: pollers{tenants: 10, keysEach: 20, interval: 30 * time.Second, priority: lowPriority},
		},
		"many tenants that poll": {
			floodKeys: 20, joinPriority: lowPriority,
			pollers: pollers{tenants: 100, keysEach: 1, interval: 30 * time.Second, priority: lowPriority},
		},
		"three priorities": {
			floodKeys: 20, joinPriority: lowPriority,
			pollers: pollers{tenants: 10, keysEach: 1, interval: 5 * time.Second, priority: -1},
		},
		"busy tenants with the same priority": {
			pollers: pollers{tenants: 30, keysEach: 1, interval: time.Millisecond},
		},
		"a flood, and busy tenants with a lower priority": {
			floodKeys: 20,
			pollers:   pollers{tenants: 30, keysEach: 1, interval: time.Millisecond, priority: lowPriority},
		},
	}
	for name, w := range workloads {
		plain := w.timeToJoin(t, newKeys)
		fair := w.timeToJoin(t, newKeys, FairBy(tenantBeforeSlash))

		t.Logf("%s: %s with FairBy, %s without", name, fair, plain)
		if limit := 2*plain + ageAfter; fair > limit {
			t.Errorf("%s: joining takes %s with FairBy, want at most %s", name, fair, limit)
		}
	}
}

// With FairBy, a small tenant does not wait for a flood that takes 500 seconds to work through.
func TestFairPassesAFlood(t *testing.T) {
	const newKeys = 5
	cases := map[string]struct {
		priority int
		limit    time.Duration
	}{
		"same priority as the flood": {priority: 0, limit: 2 * time.Second},
		"lower priority":             {priority: lowPriority, limit: ageAfter + 3*time.Second},
	}
	for name, tc := range cases {
		w := workload{floodKeys: 5000, joinPriority: tc.priority}

		got := w.timeToJoin(t, newKeys, FairBy(tenantBeforeSlash))

		if got > tc.limit {
			t.Errorf("%s: joining takes %s, want at most %s", name, got, tc.limit)
		}
	}
}
