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
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestEventsOfABusyOwnerAreNotCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New[string]("test", logr.Discard(), prometheus.NewCounter(prometheus.CounterOpts{Name: "loops"}))
		compared := 0
		for n := range 3000 { // for half a minute
			before, after := &corev1.Pod{}, &corev1.Pod{}
			after.Name, after.ResourceVersion, after.Status.Phase = fmt.Sprint("pod-", n), fmt.Sprint(n), corev1.PodRunning
			before.Name = after.Name
			if change := r.Describe("owner", NewEvent(priorityqueue.Updated, before, after)); change != nil && change.Fields != nil {
				compared++
			}
			if run := r.Begin(priorityqueue.Taken[string]{Key: "owner"}, time.Now()); run != nil {
				r.End(run, "success", 0, nil)
			}
			time.Sleep(10 * time.Millisecond) // virtual time
		}
		if compared == 0 || compared > loopRuns {
			t.Errorf("%d of 3,000 events were compared, want the first few", compared)
		}
	})
}

func TestEventsOfWrittenObjectsAreComparedForTwoPeriods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene()
		s.play(1, every(20, by("b", creates("Pod/theirs")), creates("Pod/foreign")), runs(every(20, creates("Pod/ours"))))
		compared := func() (names []string) {
			for _, name := range []string{"ours", "theirs", "foreign"} {
				sets("Pod/"+name, "spec.a", times)(s)
				change := s.causes[len(s.causes)-1].Change
				expect.Equal(t, "the kind", change.Kind, "Pod")
				if change.Fields != nil {
					names = append(names, name)
				}
			}
			return names
		}

		expect.Equal(t, "compared in the next period", compared(), []string{"ours", "theirs"})

		s.play(1, runs())
		expect.Equal(t, "compared later", compared(), nil)
	})
}

func TestOnlyKeysThatRunOftenAreFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, four := newScene(), steps(runs(), runs(), runs(), runs())
		another := func(s *scene) { s.Begin(priorityqueue.Taken[string]{Key: "another"}, time.Now()) }
		check := func(when string, want bool, all ...step) {
			t.Helper()
			steps(all...)(s)
			described := s.Describe("web", NewEvent(priorityqueue.Created, nil, &corev1.Pod{})) != nil
			expect.Equal(t, "Active "+when, s.Active(), want)
			expect.Equal(t, "Follows "+when, s.Follows("web"), want)
			expect.Equal(t, "events are described "+when, described, want)
		}
		check("after four runs", false, four)
		s.Forget("web")
		check("after Forget and four runs", false, four)

		check("after five runs", true, runs())
		expect.Equal(t, "the runs that are kept", s.State().Objects[0].Runs, nil)
		runs(func(*scene) { check("in a long run", true, pause(period), another) })(s)
		check("after a rest", false, pause(period), another)
	})
}

func TestSearchForNoiseComparesOneEventOfARun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene()

		steps(runs(), runs(), runs(), runs(), runs(), sets("Pod/a", "spec.a", texts), sets("Pod/b", "spec.a", texts))(s)
		expect.Equal(t, "fields of the first event", s.causes[0].Change.Fields, []string{"spec.a"})
		expect.Equal(t, "fields of the second event", s.causes[1].Change.Fields, nil)

		s.Describe("web", s.latest)
		expect.Equal(t, "events, after a second watch has delivered one again", len(s.objects["web"].window.pending), 2)
	})
}

func TestFocusKeepsOnlyTheLatestObjects(t *testing.T) {
	var f focus
	for i := range 3*maxTracked + 1 {
		f.add(target{name: strconv.Itoa(i)})
	}

	expect.Equal(t, "objects", len(f.written)+len(f.writtenEarlier), maxTracked+1)
}
