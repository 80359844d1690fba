// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Comparing the old and new object of an event is expensive, so the Recorder does it only for
// events that can be part of a loop.

func isCompared(e *Event) bool { return e.differences != nil }

// An owner whose many Pods start one after the other is busy, but not in a loop.
func TestEventsOfABusyOwnerAreNotCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const events = 3000
		recorder := newRecorder("test", logr.Discard())

		compared := 0
		for i := range events {
			pending := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("pod-", i)}}
			running := pending.DeepCopy()
			running.ResourceVersion = strconv.Itoa(i)
			running.Status.Phase = corev1.PodRunning

			event := NewEvent(priorityqueue.Updated, pending, running)
			recorder.Describe("owner", event)
			if isCompared(event) {
				compared++
			}
			recordSuccesses(recorder, "owner", 1)
			time.Sleep(10 * time.Millisecond)
		}

		if compared == 0 || compared > loopRuns {
			t.Errorf("%d of %d events were compared, want 1 to %d", compared, events, loopRuns)
		}
	})
}

// After any controller of the process has written an object, its events are compared in that
// detection period and in the next one.
func TestEventsOfWrittenObjectsAreComparedForTwoPeriods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := newSimulation()
		updateAllPods := func() (compared []string) {
			for _, name := range []string{"own", "by-controller-b", "by-user"} {
				sim.do(patch("Pod/"+name, "spec.a", currentTime))
				expect.Equal(t, "kind of "+name, sim.latestEvent.glimpsed.kind, "Pod")
				if isCompared(sim.latestEvent) {
					compared = append(compared, name)
				}
			}
			return compared
		}

		sim.repeatForPeriods(1,
			everyNth(20, asController("b", create("Pod/by-controller-b")), create("Pod/by-user")),
			reconcile(everyNth(20, create("Pod/own"))))
		expect.Equal(t, "compared in the second period", updateAllPods(), []string{"own", "by-controller-b"})

		sim.repeatForPeriods(1, reconcile())
		expect.Equal(t, "compared in the third period", updateAllPods(), nil)
	})
}

// The Recorder examines a key's events from its fifth reconcile in a period until it is idle.
func TestOnlyKeysThatRunOftenAreFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := newSimulation()
		expectFollowed := func(when string, want bool) {
			t.Helper()
			event := NewEvent(priorityqueue.Created, nil, &corev1.Pod{})
			expect.Equal(t, "change without the page "+when, sim.Describe(simulatedKey, event), nil)
			expect.Equal(t, "Active "+when, sim.Active(), want)
			expect.Equal(t, "Follows "+when, sim.Follows(simulatedKey), want)
			expect.Equal(t, "events are identified "+when, event.glimpsed != nil, want)
		}
		// The first reconcile of a new period, whatever its key, drops the idle keys.
		startNextPeriod := func() {
			time.Sleep(period)
			sim.Begin(priorityqueue.Taken[string]{Key: "another"}, time.Now())
		}

		sim.repeat(4, reconcile())
		expectFollowed("after four reconciles", false)

		sim.Forget(simulatedKey)
		sim.repeat(4, reconcile())
		expectFollowed("after Forget and four more", false)

		sim.do(reconcile())
		expectFollowed("after the fifth reconcile", true)
		expect.Equal(t, "runs kept without RecordAll", sim.State().Objects[0].Runs, nil)

		sim.do(reconcile(func(*simulation) {
			startNextPeriod()
			expectFollowed("during a long reconcile", true)
		}))

		startNextPeriod()
		expectFollowed("after an idle period", false)
	})
}

// To find frequent events that lead to no write ("noise"), one sample per reconcile is enough.
func TestSearchForNoiseComparesOneEventOfARun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := newSimulation()
		sim.repeat(5, reconcile()) // Now the key is followed.

		sim.do(patch("Pod/a", "spec.a", newText))
		expect.Equal(t, "the first event is compared", isCompared(sim.latestEvent), true)
		sim.do(patch("Pod/b", "spec.a", newText))
		expect.Equal(t, "the second event is compared", isCompared(sim.latestEvent), false)

		sim.Describe(simulatedKey, sim.latestEvent) // A second watch delivers the same event.
		pending := sim.objects[simulatedKey].window.pending
		expect.Equal(t, "pending events after a duplicate", len(pending), 2)
	})
}

// A focus remembers written objects in two maps. When one is full, it replaces the older one.
func TestFocusKeepsOnlyTheLatestObjects(t *testing.T) {
	var f focus
	for i := range 3*maxTracked + 1 {
		f.add(target{name: strconv.Itoa(i)})
	}

	expect.Equal(t, "remembered objects", len(f.written)+len(f.writtenEarlier), maxTracked+1)
}
