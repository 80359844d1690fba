// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"testing"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
)

// ForgetAuthors is called for each new server of package servertest. Unlike real servers, they all use the same UIDs.
func ForgetAuthors() { versions.Clear() }

func TestNewControllerKeepsAuthors(t *testing.T) {
	ForgetAuthors()
	claimVersion("a change", claim{controller: "first", sent: clock.Add(1), part: mainPart})
	New[string]("second", logr.Discard(), prometheus.NewCounter(prometheus.CounterOpts{Name: "loops"}))
	if got := authorOf("a change").controller; got != "first" {
		t.Errorf("the author is %q, want first", got)
	}
}

func TestAuthorIsAWriteThatCanHaveMadeTheChange(t *testing.T) {
	spec, status := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "n"}}, &corev1.Pod{Status: corev1.PodStatus{Reason: "r"}}
	generation := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Generation: 2}, Status: status.Status}
	leaving := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: new(metav1.Now())}}
	for name, c := range map[string]struct {
		event             priorityqueue.Event
		after             *corev1.Pod
		subResource, want string
	}{
		"the spec":                        {priorityqueue.Updated, spec, "", "a"},
		"the status":                      {priorityqueue.Updated, status, "status", "a"},
		"the spec after a status write":   {priorityqueue.Updated, spec, "status", ""},
		"the status after a spec write":   {priorityqueue.Updated, status, "", ""},
		"a status that is no subresource": {priorityqueue.Updated, generation, "", "a"},
		"spec and status":                 {priorityqueue.Updated, &corev1.Pod{Spec: spec.Spec, Status: status.Status}, "", "a"},
		"no known field":                  {priorityqueue.Updated, &corev1.Pod{}, "status", "a"},
		"a resync":                        {priorityqueue.Resynced, spec, "", ""},
		"a deletion after a write":        {priorityqueue.Deleted, spec, "", ""},
		"the last finalizer":              {priorityqueue.Deleted, leaving, "", "a"},
	} {
		for _, eventFirst := range []bool{false, true} {
			ForgetAuthors()
			e, run := NewEvent(c.event, &corev1.Pod{}, c.after), &Run{controller: "a"}
			respond := run.ObserveWrite(client.Write{GroupVersionKind: schema.GroupVersionKind{Kind: "Pod"}, SubResource: c.subResource})
			if eventFirst {
				e.Change()
			}
			respond(client.Outcome{Object: c.after})
			wantEqual(t, name, authorOf(e.Change().IDs[0]).controller, c.want)
		}
	}
}

func TestWriteThatIsSentAfterTheEventHasChangedNothing(t *testing.T) {
	ForgetAuthors()
	id := NewEvent(priorityqueue.Created, nil, &corev1.Pod{}).Change().IDs[0]
	wantEqual(t, "changed", claimVersion(id, claim{controller: "a", sent: clock.Add(1)}), false)
}

func TestRunIsWokenByControllersOnlyIfByNothingElse(t *testing.T) {
	ForgetAuthors()
	claimVersion("1", claim{controller: "c", wokenBy: []string{"a"}})
	claimVersion("2", claim{controller: "b", wokenBy: []string{"a"}})
	run := &Run{events: []*sighting{{id: "1"}, {id: "2"}}}
	wantEqual(t, "two controllers", run.wokenBy(), []string{"a", "b", "c"})
	run.events = append(run.events, &sighting{id: "3"})
	wantEqual(t, "and a user", run.wokenBy(), nil)
}
