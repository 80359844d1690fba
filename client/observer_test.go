// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/writes"
)

func TestObserverGetsTheWholeWrite(t *testing.T) {
	observer := &testObserver{}
	_, c := newForbiddingClient(t, observer.observed())
	ctx, p, sub := t.Context(), pod("p"), c.SubResource("s")
	for i, test := range []struct {
		err  error
		want Write
	}{
		{c.Create(ctx, p), Write{Verb: VerbCreate, Name: "p", Object: p}},
		{c.Update(ctx, p), Write{Verb: VerbUpdate, Name: "p", UID: p.UID}},
		{c.Patch(ctx, p, Merge), Write{Verb: VerbPatch, Name: "p", UID: p.UID}},
		{c.Apply(ctx, newUnstructuredConfig(t, podHead+"}")), Write{Verb: VerbApply, Name: "p", Form: apiutil.Unstructured}},
		{c.Delete(ctx, p, Preconditions{ResourceVersion: new("7")}), Write{Verb: VerbDelete, Name: "p", UID: p.UID}},
		{c.DeleteAllOf(ctx, p, InNamespace("a")), Write{Verb: VerbDeleteAllOf, List: &ListOptions{Namespace: "a"}}},
		{sub.Create(ctx, p, &corev1.Binding{}), Write{Verb: VerbCreate, Name: "p", UID: p.UID, SubResource: "s"}},
		{sub.Update(ctx, unstructuredOf(t, p), WithSubResourceBody(p)), Write{Verb: VerbUpdate, Name: "p", UID: p.UID, SubResource: "s"}},
		{sub.Patch(ctx, p, Merge), Write{Verb: VerbPatch, Name: "p", UID: p.UID, SubResource: "s"}},
		{sub.Apply(ctx, newConfig(t, podHead+"}")), Write{Verb: VerbApply, Name: "p", SubResource: "s"}},
	} {
		test.want.GroupVersionKind, test.want.Namespace = kindOfPod, "a"
		if !apierrors.IsForbidden(test.err) || !reflect.DeepEqual(observer.begun[i], test.want) {
			t.Errorf("got %v and observed %+v, want %+v", test.err, observer.begun[i], test.want)
		}
	}
	observer.begun = nil
	err := c.Delete(ctx, &corev1.Node{ObjectMeta: p.ObjectMeta})
	if !apierrors.IsForbidden(err) || observer.begun[0].Namespace != "" {
		t.Errorf("a node with a namespace: got %v and observed %+v", err, observer.begun)
	}
}

func TestOutcomeHasNoObjectIfTheResponseHasNone(t *testing.T) {
	for name, answer := range map[string]*reply{
		"a Status in JSON":     object(200, newStatus(metav1.StatusSuccess)),
		"a Status in protobuf": protobuf(200, newStatus(metav1.StatusSuccess)),
		"no body":              rawReply(""),
	} {
		s, observer := newServer(t), &testObserver{}
		s.respond("DELETE "+podPath, answer)
		s.respond("DELETE /api/v1/pods", object(200, &corev1.PodList{}))
		c := s.client(observer.observed())
		noError(t, c.Delete(t.Context(), pod("p")))
		noError(t, c.DeleteAllOf(t.Context(), pod("p")))
		if got := observer.outcomes; got[0].Object != nil || got[1].Object != nil {
			t.Errorf("got %v for %s, and %v for a list", got[0].Object, name, got[1].Object)
		}
	}
}

func TestFailedDeleteAllOfIsUnknownIfItWasSent(t *testing.T) {
	for failed, want := range map[error]bool{apierrors.NewBadRequest("no"): true, errNoConnection: false} {
		observer := &testObserver{}
		err := newFailingClient(t, observer.observed(), failed).DeleteAllOf(t.Context(), pod("p"))
		if got := observer.outcomes[0]; err == nil || got.Sent != want || got.Unknown != want {
			t.Errorf("got %v and %+v", err, got)
		}
	}
}

func TestObserverOfTheContextOrElseOfTheGoroutineIsNotified(t *testing.T) {
	s, cache, ofContext, ofGoroutine := newServer(t), &testObserver{}, &testObserver{}, &testObserver{}
	s.respond("PUT "+podPath, object(200, pod("p")))
	c := s.client(cache.observed())
	check := func(ctx context.Context, want [3]int) {
		t.Helper()
		err := c.Update(ctx, pod("p"))
		got := [3]int{len(cache.outcomes), len(ofContext.outcomes), len(ofGoroutine.outcomes)}
		if got != want || !errors.Is(err, ctx.Err()) {
			t.Errorf("got %v; the cache, the context and the goroutine have %v outcomes, want %v", err, got, want)
		}
	}
	writes.Current().Bind(context.WithValue(t.Context(), WriteObserverKey{}, ofGoroutine))
	defer writes.Current().Unbind()
	ctx, cancel := context.WithCancel(context.WithValue(t.Context(), WriteObserverKey{}, ofContext))
	check(ctx, [3]int{1, 1, 0})
	check(t.Context(), [3]int{2, 1, 1})
	cancel()
	check(ctx, [3]int{2, 1, 1})
}
