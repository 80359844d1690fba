// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/writes"
)

// A testObserver is a WriteObserver that records each write in its field begun, and each result in
// outcomes. Its method observed returns the client options that install it as the cache.

// Each method describes its write to the observer, even if the server then rejects it.
func TestObserverGetsTheWholeWrite(t *testing.T) {
	observer := &testObserver{}
	_, c := newForbiddingClient(t, observer.observed())
	ctx := t.Context()
	obj := pod("p")
	sub := c.SubResource("sub")
	tests := map[string]struct {
		call func() error
		want Write // without the kind and namespace, which are the same in all cases
	}{
		"Create": {
			call: func() error { return c.Create(ctx, obj) },
			want: Write{Verb: VerbCreate, Name: "p", Object: obj},
		},
		"Update": {
			call: func() error { return c.Update(ctx, obj) },
			want: Write{Verb: VerbUpdate, Name: "p", UID: obj.UID},
		},
		"Patch": {
			call: func() error { return c.Patch(ctx, obj, Merge) },
			want: Write{Verb: VerbPatch, Name: "p", UID: obj.UID},
		},
		"Apply": {
			call: func() error { return c.Apply(ctx, newUnstructuredConfig(t, minimalPodJSON)) },
			want: Write{Verb: VerbApply, Name: "p", Form: apiutil.Unstructured},
		},
		"Delete with a precondition that has no UID": {
			call: func() error { return c.Delete(ctx, obj, Preconditions{ResourceVersion: new("7")}) },
			want: Write{Verb: VerbDelete, Name: "p", UID: obj.UID},
		},
		"DeleteAllOf": {
			call: func() error { return c.DeleteAllOf(ctx, obj, InNamespace("a")) },
			want: Write{Verb: VerbDeleteAllOf, List: &ListOptions{Namespace: "a"}},
		},
		"subresource Create": {
			call: func() error { return sub.Create(ctx, obj, &corev1.Binding{}) },
			want: Write{Verb: VerbCreate, Name: "p", UID: obj.UID, SubResource: "sub"},
		},
		"subresource Update has the form of its body": {
			call: func() error { return sub.Update(ctx, unstructuredOf(t, obj), WithSubResourceBody(obj)) },
			want: Write{Verb: VerbUpdate, Name: "p", UID: obj.UID, SubResource: "sub", Form: apiutil.Typed},
		},
		"empty Patch": {
			call: func() error { return c.Patch(ctx, obj, MergeFrom(obj)) },
			want: Write{Verb: VerbPatch, Name: "p", UID: obj.UID, EmptyPatch: true},
		},
		"subresource Patch": {
			call: func() error { return sub.Patch(ctx, obj, Merge) },
			want: Write{Verb: VerbPatch, Name: "p", UID: obj.UID, SubResource: "sub"},
		},
		"subresource Apply": {
			call: func() error { return sub.Apply(ctx, newConfig(t, minimalPodJSON)) },
			want: Write{Verb: VerbApply, Name: "p", SubResource: "sub"},
		},
	}
	for name, tc := range tests {
		observer.begun = nil
		tc.want.GroupVersionKind = kindOfPod
		tc.want.Namespace = "a"

		err := tc.call()

		wantReason(t, name, err, metav1.StatusReasonForbidden)
		expect.Equal(t, name+": observed writes", observer.begun, []Write{tc.want})
	}
}

func TestObserverGetsNoNamespaceForAClusterScopedObject(t *testing.T) {
	observer := &testObserver{}
	_, c := newForbiddingClient(t, observer.observed())
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Namespace: "ignored", Name: "worker"}}

	err := c.Delete(t.Context(), node)

	wantReason(t, "Delete", err, metav1.StatusReasonForbidden)
	expect.Equal(t, "observed namespace", observer.begun[0].Namespace, "")
}

// A Status, an empty body or a list must not be mistaken for the deleted object.
func TestOutcomeHasNoObjectIfTheResponseHasNone(t *testing.T) {
	deleteResponses := map[string]*reply{
		"a Status in JSON":     object(http.StatusOK, newStatus(metav1.StatusSuccess)),
		"a Status in protobuf": protobuf(http.StatusOK, newStatus(metav1.StatusSuccess)),
		"an empty body":        rawReply(""),
	}
	for name, response := range deleteResponses {
		server := newServer(t)
		server.respond("DELETE "+podPath, response)
		server.respond("DELETE /api/v1/pods", object(http.StatusOK, &corev1.PodList{}))
		observer := &testObserver{}
		c := server.client(observer.observed())

		noError(t, c.Delete(t.Context(), pod("p")))
		noError(t, c.DeleteAllOf(t.Context(), pod("p")))

		expect.Equal(t, "Outcome.Object for "+name, observer.outcomes[0].Object, nil)
		expect.Equal(t, "Outcome.Object for a list", observer.outcomes[1].Object, nil)
	}
}

// The server may have deleted some of the objects before it failed.
func TestFailedDeleteAllOfIsUnknownIfItWasSent(t *testing.T) {
	tests := map[string]struct {
		err                   error
		wantSent, wantUnknown bool
	}{
		"server error":  {err: apierrors.NewBadRequest("no"), wantSent: true, wantUnknown: true},
		"no connection": {err: errNoConnection, wantSent: false, wantUnknown: false},
	}
	for name, tc := range tests {
		observer := &testObserver{}
		c := newFailingClient(t, observer.observed(), tc.err)

		err := c.DeleteAllOf(t.Context(), pod("p"))

		if err == nil {
			t.Errorf("%s: DeleteAllOf succeeded, want an error", name)
		}
		expect.Equal(t, name+": Sent", observer.outcomes[0].Sent, tc.wantSent)
		expect.Equal(t, name+": Unknown", observer.outcomes[0].Unknown, tc.wantUnknown)
	}
}

// Besides the cache, the client notifies the observer in the context of the call. If there is none,
// it falls back on the context that is bound to the calling goroutine.
func TestObserverOfTheContextOrElseOfTheGoroutineIsNotified(t *testing.T) {
	var cache, ofContext, ofGoroutine testObserver
	type totals struct{ Cache, Context, Goroutine int }
	notifications := func() totals {
		return totals{len(cache.outcomes), len(ofContext.outcomes), len(ofGoroutine.outcomes)}
	}
	server := newServer(t)
	server.respond("PUT "+podPath, object(http.StatusOK, pod("p")))
	c := server.client(cache.observed())
	writes.Current().Bind(context.WithValue(t.Context(), WriteObserverKey{}, &ofGoroutine))
	defer writes.Current().Unbind()
	observedCtx, cancel := context.WithCancel(context.WithValue(t.Context(), WriteObserverKey{}, &ofContext))

	noError(t, c.Update(observedCtx, pod("p")))
	expect.Equal(t, "context with an observer", notifications(), totals{Cache: 1, Context: 1})

	noError(t, c.Update(t.Context(), pod("p")))
	expect.Equal(t, "plain context", notifications(), totals{Cache: 2, Context: 1, Goroutine: 1})

	// A write with a cancelled context never starts, so the totals stay the same.
	cancel()
	expect.ErrorIs(t, "Update", c.Update(observedCtx, pod("p")), context.Canceled)
	expect.Equal(t, "cancelled context", notifications(), totals{Cache: 2, Context: 1, Goroutine: 1})
}
