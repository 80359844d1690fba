// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue_test

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
)

// serial tells Trace that only one goroutine uses the queue.
const serial = true

// The deprecated Because sets the cause of the following adds. The deprecated Next finishes the
// previous key and takes the next one.
func TestBecauseAndNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := priorityqueue.New[string](t.Name()).(priorityqueue.Causal[string])
		q := priorityqueue.Trace(inner, serial)
		defer q.ShutDown()
		object := types.NamespacedName{Name: "web"}
		var taken priorityqueue.Taken[string]

		// Both rounds add the same key, so the second Next would block if it did not finish it
		// first.
		for _, source := range []string{"pods", "nodes"} {
			q.Because(source, priorityqueue.Unknown, object)
			q.Add("key")

			taken, _ = q.Next(taken)

			causes, _ := taken.Causes()
			expect.Equal(t, source+": key", taken.Key, "key")
			wantCauses := []priorityqueue.Cause{{Source: source, Object: object, Count: 1}}
			expect.Equal(t, source+": causes", causes, wantCauses)
		}

		q.ShutDown()
		_, shutdown := q.Next(taken)

		expect.Equal(t, "Next reports the shutdown", shutdown, true)
	})
}

// echoQueue is a user's queue with its own Next, which returns its argument and reports a shutdown.
type echoQueue struct{ priorityqueue.Causal[int] }

func (echoQueue) Next(last priorityqueue.Taken[int]) (priorityqueue.Taken[int], bool) {
	return last, true
}

// If the wrapped queue has a Next method, Traced calls it instead of Finish and Take.
func TestNextOfAUsersQueue(t *testing.T) {
	q := priorityqueue.Trace(echoQueue{}, serial)

	taken, shutdown := q.Next(priorityqueue.Taken[int]{Key: 7})

	expect.Equal(t, "key", taken.Key, 7)
	expect.Equal(t, "shutdown", shutdown, true)
}

// Inspect counts the ready keys, and has a due time for every key, whether ready or delayed.
func TestInspectHasAllKeys(t *testing.T) {
	type inspector interface {
		Inspect() (map[int]int, map[string]time.Time)
	}
	q := priorityqueue.New[string]("")
	defer q.ShutDown()
	q.Add("ready")
	q.AddAfter("delayed", time.Hour)

	readyByPriority, dueTimes := q.(inspector).Inspect()

	expect.Equal(t, "ready keys with priority 0", readyByPriority[0], 1)
	expect.Equal(t, "keys with a due time", slices.Sorted(maps.Keys(dueTimes)), []string{"delayed", "ready"})
}
