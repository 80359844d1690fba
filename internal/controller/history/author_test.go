// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
)

// ForgetAuthors clears the process-wide record of which controller made which change. Tests must
// call it because, unlike real servers, they all use the same UIDs.
func ForgetAuthors() { versions.Clear() }

// All controllers share the record of authors, so creating a Recorder must not reset it.
func TestNewControllerKeepsAuthors(t *testing.T) {
	ForgetAuthors()
	claimVersion("change-1", claim{controller: "first", sent: clock.Add(1), part: mainPart})

	newRecorder("second", logr.Discard())

	expect.Equal(t, "author", authorOf("change-1").controller, "first")
}

// A write that changes nothing returns the version that somebody else wrote. So a controller is the
// author of a change only if it wrote the part of the object that changed.
func TestAuthorIsAWriteThatCanHaveMadeTheChange(t *testing.T) {
	const writer, nobody = "writer", ""
	spec, status := corev1.PodSpec{NodeName: "n"}, corev1.PodStatus{Reason: "r"}
	tests := map[string]struct {
		event       priorityqueue.Event
		newPod      *corev1.Pod // in both the event and the response; the old Pod is empty
		subResource string      // of the write
		wantAuthor  string
	}{
		"spec changes after a spec write": {
			event: priorityqueue.Updated, newPod: &corev1.Pod{Spec: spec},
			wantAuthor: writer,
		},
		"status changes after a status write": {
			event: priorityqueue.Updated, newPod: &corev1.Pod{Status: status}, subResource: "status",
			wantAuthor: writer,
		},
		"spec changes after a status write": {
			event: priorityqueue.Updated, newPod: &corev1.Pod{Spec: spec}, subResource: "status",
			wantAuthor: nobody,
		},
		"status changes after a spec write": {
			event: priorityqueue.Updated, newPod: &corev1.Pod{Status: status},
			wantAuthor: nobody,
		},
		"status raises the generation, so it is not a subresource": {
			event:      priorityqueue.Updated,
			newPod:     &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Generation: 2}, Status: status},
			wantAuthor: writer,
		},
		"spec and status change": {
			event: priorityqueue.Updated, newPod: &corev1.Pod{Spec: spec, Status: status},
			wantAuthor: writer,
		},
		"no known field changes": {
			event: priorityqueue.Updated, newPod: &corev1.Pod{}, subResource: "status",
			wantAuthor: writer,
		},
		"resync": {
			event: priorityqueue.Resynced, newPod: &corev1.Pod{Spec: spec},
			wantAuthor: nobody,
		},
		"deletion after a spec write": {
			event: priorityqueue.Deleted, newPod: &corev1.Pod{Spec: spec},
			wantAuthor: nobody,
		},
		"deletion after removing the last finalizer": {
			event:      priorityqueue.Deleted,
			newPod:     &corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: new(metav1.Now())}},
			wantAuthor: writer,
		},
	}
	podKind := schema.GroupVersionKind{Kind: "Pod"}
	for name, test := range tests {
		for _, eventBeforeResponse := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, event first=%t", name, eventBeforeResponse), func(t *testing.T) {
				ForgetAuthors()
				event := NewEvent(test.event, &corev1.Pod{}, test.newPod)
				run := &Run{controller: writer}

				respond := run.ObserveWrite(client.Write{GroupVersionKind: podKind, SubResource: test.subResource})
				if eventBeforeResponse {
					event.Change() // The first call records the event's arrival.
				}
				respond(client.Outcome{Object: test.newPod})

				changeID := event.Change().IDs[0]
				expect.Equal(t, "author", authorOf(changeID).controller, test.wantAuthor)
			})
		}
	}
}

func TestWriteThatIsSentAfterTheEventHasChangedNothing(t *testing.T) {
	ForgetAuthors()
	changeID := NewEvent(priorityqueue.Created, nil, &corev1.Pod{}).Change().IDs[0]
	laterWrite := claim{controller: "a", sent: clock.Add(1)}

	credited := claimVersion(changeID, laterWrite)

	expect.Equal(t, "the write is credited with the change", credited, false)
}

// wokenBy lists the controllers whose writes led to a reconcile, directly or indirectly. A single
// event from outside the process explains the reconcile, so it empties the list.
func TestRunIsWokenByControllersOnlyIfByNothingElse(t *testing.T) {
	ForgetAuthors()
	claimVersion("change-by-c", claim{controller: "c", wokenBy: []string{"a"}})
	claimVersion("change-by-b", claim{controller: "b", wokenBy: []string{"a"}})

	run := &Run{events: []*sighting{{id: "change-by-c"}, {id: "change-by-b"}}}
	expect.Equal(t, "wokenBy after changes by controllers", run.wokenBy(), []string{"a", "b", "c"})

	run.events = append(run.events, &sighting{id: "change-by-user"})
	expect.Equal(t, "wokenBy after a user's change too", run.wokenBy(), nil)
}

// At a start, each object's run asks for the author of its first event, which has none.
func TestLookingForAnAuthorStoresNothing(t *testing.T) {
	ForgetAuthors()
	changeID := NewEvent(priorityqueue.Initial, nil, &corev1.Pod{Name: "web"}).Change().IDs[0]

	expect.Equal(t, "author", authorOf(changeID).controller, "")
	expect.Equal(t, "remembered changes", versions.Len(), 0)
}
