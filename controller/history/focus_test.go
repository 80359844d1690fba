// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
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
