// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// An event starts a reconcile before a pending requeue or retry is due, so only the event is shown
// as its cause.
func TestPlannedRunIsNoCauseBesideAnEvent(t *testing.T) {
	requeue := priorityqueue.Cause{Event: priorityqueue.Requeued}
	retry := priorityqueue.Cause{Event: priorityqueue.Retried}
	update := priorityqueue.Cause{Event: priorityqueue.Updated}
	deletion := priorityqueue.Cause{Event: priorityqueue.Deleted}
	tests := map[string]struct {
		causes []priorityqueue.Cause
		want   string
	}{
		"requeue alone":          {causes: []priorityqueue.Cause{requeue}, want: "requeue"},
		"requeue, then update":   {causes: []priorityqueue.Cause{requeue, update}, want: "updated"},
		"deletion, then requeue": {causes: []priorityqueue.Cause{deletion, requeue}, want: "deleted"},
		"retry alone":            {causes: []priorityqueue.Cause{retry}, want: "retry"},
		"retry, then update":     {causes: []priorityqueue.Cause{retry, update}, want: "updated"},
		"deletion, then retry":   {causes: []priorityqueue.Cause{deletion, retry}, want: "deleted"},
	}
	for name, test := range tests {
		run := &Run{causes: test.causes}
		expect.Equal(t, name, run.describeCauses(), []debugpage.Cause{{Event: test.want}})
	}
}

// The queue merges similar events and keeps the IDs of only the first few. The debug page shows one
// line for each identified object, and one without a name for the remaining events.
func TestCausesAreDividedByObjectAndAuthor(t *testing.T) {
	const self, other, user = "this-controller", "other-controller", ""
	ForgetAuthors()
	changeBy := func(author, podName string) (id string) {
		id = podName + separator + author
		claimVersion(id, claim{controller: author})
		return id
	}
	updates := &priorityqueue.Change{Kind: "Pod", IDs: []string{
		changeBy(self, "web"), changeBy(other, "web"), changeBy(user, "web"), changeBy(user, "db"),
	}}
	creations := &priorityqueue.Change{Kind: "Pod", IDs: []string{changeBy(self, "job")}}
	resynced := types.NamespacedName{Namespace: "ns", Name: "idle"}
	run := &Run{controller: self, shown: true, missed: 7, causes: []priorityqueue.Cause{
		{Event: priorityqueue.Updated, Count: 6, Change: updates},
		{Event: priorityqueue.Created, Count: 5, Change: creations},
		{Event: priorityqueue.Resynced, Count: 2, Object: resynced},
	}}

	got := run.describeCauses()

	expect.Equal(t, "causes", got, []debugpage.Cause{
		{Event: "updated", Kind: "Pod", Object: "web", Count: 3, Own: 1, By: other},
		{Event: "updated", Kind: "Pod", Object: "db", Count: 1},
		{Event: "updated", Kind: "Pod", Count: 2}, // 6 updates, of which 4 have an ID
		{Event: "created", Kind: "Pod", Object: "job", Count: 1, Own: 1},
		{Event: "created", Kind: "Pod", Count: 4, Own: 4}, // assumed own, like all that have an ID
		{Event: "resync", Object: "ns/idle", Count: 2},
		{Event: "others", Count: 7}, // the missed causes
	})
}

// A generic event can carry any value, which must not make the Recorder panic.
func TestEventWithoutAnAPIObjectHasNoChange(t *testing.T) {
	recorder := newRecorder("test", logr.Discard())
	recorder.RecordAll()

	payloads := map[string]any{"nil": nil, "string": "a key", "nil Pod": (*corev1.Pod)(nil)}
	for name, payload := range payloads {
		event := NewEvent(priorityqueue.Generic, nil, payload)

		expect.Equal(t, name+": Describe", recorder.Describe("web", event), nil)
		expect.Equal(t, name+": Change", event.Change(), nil)
	}
}
