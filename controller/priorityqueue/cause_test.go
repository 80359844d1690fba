// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

// newTracedQueue returns a queue that records a cause for each added key.
func newTracedQueue(t *testing.T) *Traced[string] {
	const serial = false
	q := Trace(New[string]("").(Causal[string]), serial)
	t.Cleanup(q.ShutDown)
	return q
}

// When a source adds a key repeatedly, causes that changed the same fields of the same kind are
// merged into one, which counts them and collects their IDs.
func TestOnlyCausesWithTheSameChangeAreMerged(t *testing.T) {
	podSpec := func(ids ...string) *Change { return &Change{Kind: "Pod", Fields: []string{"spec"}, IDs: ids} }
	podStatus := func(ids ...string) *Change { return &Change{Kind: "Pod", Fields: []string{"status"}, IDs: ids} }
	nodeSpec := func(ids ...string) *Change { return &Change{Kind: "Node", Fields: []string{"spec"}, IDs: ids} }
	type mergedCause struct {
		count  int
		change *Change
	}
	shared := podSpec("1") // used by every case, so merging must not modify it

	cases := map[string]struct {
		changes []*Change // one for each Add; nil is a cause without a change
		want    []mergedCause
	}{
		"two without a change are merged": {
			changes: []*Change{nil, shared, nil},
			want:    []mergedCause{{count: 2}, {count: 1, change: podSpec("1")}},
		},
		"with and without a change stay apart": {
			changes: []*Change{shared, nil},
			want:    []mergedCause{{count: 1, change: podSpec("1")}, {count: 1}},
		},
		"other fields and kinds stay apart": {
			changes: []*Change{shared, podStatus("2"), nodeSpec("3"), nodeSpec("4")},
			want: []mergedCause{
				{count: 1, change: podSpec("1")},
				{count: 1, change: podStatus("2")},
				{count: 2, change: nodeSpec("3", "4")},
			},
		},
		"at most 300 IDs are kept": {
			changes: slices.Repeat([]*Change{shared}, 302),
			want:    []mergedCause{{count: 302, change: podSpec(slices.Repeat([]string{"1"}, 300)...)}},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			q := newTracedQueue(t)
			q.SetCause("source", Updated, types.NamespacedName{})

			for _, change := range tc.changes {
				q.Describe = func(string) *Change { return change }
				q.Add("key")
			}

			taken, _ := q.Take()
			causes, _ := taken.ShownCauses()
			var got []mergedCause
			for _, cause := range causes {
				got = append(got, mergedCause{count: cause.Count, change: cause.Change})
			}
			expect.Equal(t, "causes", got, tc.want)
		})
	}
}

// Traced has its own AddAfter and AddRateLimited, which must delay a key as the wrapped queue does.
func TestTracedKeepsTheDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newTracedQueue(t)
		timeUntilReady := func() time.Duration {
			start := time.Now()
			q.Get()
			q.Done("key")
			return time.Since(start)
		}

		q.AddAfter("key", time.Minute)
		expect.Equal(t, "delay of AddAfter", timeUntilReady(), time.Minute)

		// The default backoff doubles each time. Twenty failures are enough to reach its maximum.
		const firstBackoff, maxBackoff = 5 * time.Millisecond, 1000 * time.Second
		want := firstBackoff
		for failure := 1; failure <= 20; failure++ {
			q.AddRateLimited("key")
			expect.Equal(t, fmt.Sprint("delay after failure ", failure), timeUntilReady(), want)
			want = min(2*want, maxBackoff)
		}
	})
}

func TestNamesOfEvents(t *testing.T) {
	const outOfRange = Retried + 1
	wantNames := map[Event]string{
		Unknown:    "unknown",
		Initial:    "initial",
		Created:    "created",
		Updated:    "updated",
		Resynced:   "resynced",
		Deleted:    "deleted",
		Generic:    "generic",
		Requeued:   "requeued",
		Retried:    "retried",
		outOfRange: "unknown",
	}
	for event, want := range wantNames {
		expect.Equal(t, fmt.Sprintf("name of event %d", event), event.String(), want)
	}
}
