// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the two deprecated extension points, WriteGate and KindReader. pod("p") and
// inForm both return the object "p" in the namespace "a".

// recordingGate is a WriteGate that records writes and their outcomes. If err is set, it rejects
// every write.
type recordingGate struct {
	writes   []Write
	outcomes []Outcome
	err      error
}

func (g *recordingGate) Begin(ctx context.Context, w Write) (context.Context, func(Outcome), error) {
	g.writes = append(g.writes, w)
	settle := func(o Outcome) { g.outcomes = append(g.outcomes, o) }
	return ctx, settle, g.err
}

// A gate sees each write and its outcome, and can reject writes. It does not see reads.
func TestWriteGate(t *testing.T) {
	server := newServer(t)
	server.respond("POST /api/v1/namespaces/a/pods", protobuf(http.StatusCreated, pod("p")))
	server.respond("DELETE "+podPath, failure(http.StatusConflict, metav1.StatusReasonConflict, "no"))
	gate := &recordingGate{}
	c := server.client(Options{Gates: []WriteGate{gate}})
	obj := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", GenerateName: "p"}}

	// The gate allows two writes. The server accepts the first, and rejects the second.
	noError(t, c.Create(t.Context(), obj))
	wantReason(t, "Delete", c.Delete(t.Context(), obj), metav1.StatusReasonConflict)

	requireLen(t, "writes", gate.writes, 2)
	expect.Equal(t, "Create: Verb", gate.writes[0].Verb, VerbCreate)
	expect.Equal(t, "Create: Name before it is generated", gate.writes[0].Name, "")
	expect.Equal(t, "Delete: UID", gate.writes[1].UID, pod("p").UID)

	requireLen(t, "outcomes", gate.outcomes, 2)
	creation, deletion := gate.outcomes[0], gate.outcomes[1]
	expect.ErrorIs(t, "Create: Err", creation.Err, nil)
	expect.Equal(t, "Create: Sent", creation.Sent, true)
	expect.Equal(t, "Create: StatusCode", creation.StatusCode, http.StatusCreated)
	expect.Equal(t, "Create: has a Body", len(creation.Body) > 0, true)
	expect.Equal(t, "Delete: StatusCode", deletion.StatusCode, http.StatusConflict)
	wantReason(t, "Delete: Err", deletion.Err, metav1.StatusReasonConflict)

	// The gate rejects the third write.
	server.Forget()
	gate.err = context.DeadlineExceeded
	err := c.Create(t.Context(), obj)
	expect.Contains(t, "error of the rejected write", fmt.Sprint(err), `create Pod "a/p"`)
	expect.Equal(t, "requests for the rejected write", len(server.takeRequests()), 0)

	// A read still reaches the server, which has stored nothing.
	err = c.Get(t.Context(), ObjectKeyFromObject(obj), obj)
	wantReason(t, "Get", err, metav1.StatusReasonNotFound)
	expect.Equal(t, "calls of the gate", len(gate.writes), 3)
}

// If a gate rejects a write, earlier gates are notified once, and later gates are not called.
func TestRejectedWriteSettlesOnlyEarlierGates(t *testing.T) {
	server := newServer(t)
	earlier, rejecting, later := &recordingGate{}, &recordingGate{err: errInjected}, &recordingGate{}
	c := server.client(Options{Gates: []WriteGate{earlier, rejecting, later}})

	err := c.Update(t.Context(), pod("p"))

	expect.ErrorIs(t, "Update", err, errInjected)
	expect.Equal(t, "requests sent", len(server.takeRequests()), 0)
	requireLen(t, "outcomes of the earlier gate", earlier.outcomes, 1)
	expect.ErrorIs(t, "Outcome.Err", earlier.outcomes[0].Err, errInjected)
	expect.Equal(t, "Outcome.Sent", earlier.outcomes[0].Sent, false)
	expect.Equal(t, "Outcome.Unknown", earlier.outcomes[0].Unknown, false)
	expect.Equal(t, "outcomes of the rejecting gate", rejecting.outcomes, nil)
	expect.Equal(t, "writes of the later gate", later.writes, nil)
}

// cancellingGate allows a write, but gives it a context that is already cancelled.
type cancellingGate struct{ cause error }

func (g cancellingGate) Begin(ctx context.Context, _ Write) (context.Context, func(Outcome), error) {
	ctx, cancel := context.WithCancelCause(ctx)
	cancel(g.cause)
	return ctx, func(Outcome) {}, nil
}

// A gate can cancel a write through its context. The caller's error then wraps the cause.
func TestGateCancels(t *testing.T) {
	server := newServer(t)
	c := server.client(Options{Gates: []WriteGate{cancellingGate{cause: errInjected}}})

	err := c.Update(t.Context(), pod("p"))

	expect.ErrorIs(t, "Update", err, errInjected)
	expect.Equal(t, "requests sent", len(server.takeRequests()), 0)
}

// A cache stores each Go representation (form) of a kind separately, so a gate must learn the form.
func TestWriteTellsItsForm(t *testing.T) {
	gate := &recordingGate{}
	c := newServer(t).client(Options{Gates: []WriteGate{gate}})
	for _, form := range []string{"typed", "unstructured", "metadata"} {
		gate.writes = nil
		obj := inForm(t, form, kindOfPod)

		// The server has no such Pod, but the gate is called first.
		_ = c.Delete(t.Context(), obj)
		_ = c.Status().Patch(t.Context(), obj, RawPatch(types.MergePatchType, []byte(`{}`)))

		requireLen(t, form+": writes", gate.writes, 2)
		for _, w := range gate.writes {
			expect.Equal(t, form+": Form", w.Form, apiutil.FormOf(obj))
			expect.Equal(t, form+": name of the Form", w.Form.String(), form)
			expect.Equal(t, form+": kind", w.GroupVersionKind, kindOfPod)
			expect.Equal(t, form+": key", w.Namespace+"/"+w.Name, "a/p")
		}
		expect.Equal(t, form+": Verb of the patch", gate.writes[1].Verb, VerbPatch)
		expect.Equal(t, form+": SubResource of the patch", gate.writes[1].SubResource, "status")
	}
}

// With read-your-writes consistency, a cache that is a gate learns what a DeleteAllOf selects.
func TestDeleteAllOfPassesTheGate(t *testing.T) {
	var cache struct {
		recordingCache
		recordingGate
	}
	server := newServer(t)
	emptyList := &corev1.PodList{TypeMeta: metav1.TypeMeta{Kind: "PodList", APIVersion: "v1"}}
	server.respond("DELETE /api/v1/namespaces/a/pods", object(http.StatusOK, emptyList))
	cacheOptions := &CacheOptions{Reader: &cache, EnableReadYourWritesConsistency: new(true)}
	c := server.client(Options{Cache: cacheOptions})

	err := c.DeleteAllOf(t.Context(), &corev1.Pod{},
		InNamespace("a"), MatchingLabels{"app": "web"}, DisableReadYourWritesConsistency)

	noError(t, err)
	write := cache.writes[0]
	expect.Equal(t, "Verb", write.Verb, VerbDeleteAllOf)
	expect.Equal(t, "Namespace", write.Namespace, "a")
	expect.Equal(t, "DisableReadYourWrites", write.DisableReadYourWrites, true)
	expect.Equal(t, "label selector", write.List.LabelSelector.String(), "app=web")
}

// settleOnlyGate returns a nil context and its settle function, which may be nil too.
type settleOnlyGate struct{ settle func(Outcome) }

func (g settleOnlyGate) Begin(context.Context, Write) (context.Context, func(Outcome), error) {
	return nil, g.settle, nil
}

// Like deferred calls, gates get the outcome in reverse order, whether or not the write is sent.
func TestGatesAreSettledInReverseOrder(t *testing.T) {
	for name, lastGateErr := range map[string]error{"sent": nil, "rejected": errInjected} {
		t.Run(name, func(t *testing.T) {
			var settled []string
			c := newServer(t).client(Options{Gates: []WriteGate{
				settleOnlyGate{settle: func(Outcome) { settled = append(settled, "first") }},
				settleOnlyGate{settle: nil},
				settleOnlyGate{settle: func(Outcome) { settled = append(settled, "third") }},
				&recordingGate{err: lastGateErr},
			}})

			err := c.Create(t.Context(), inForm(t, "unstructured", widgetKind))

			expect.ErrorIs(t, "Create", err, lastGateErr)
			expect.Equal(t, "settled gates", settled, []string{"third", "first"})
		})
	}
}

// recordingKindReader is a KindReader that records the calls of OfKind.
type recordingKindReader struct {
	Reader   // nil, so a read that bypasses OfKind panics
	delegate Reader
	calls    []string
}

func (r *recordingKindReader) OfKind(kind schema.GroupVersionKind, form apiutil.Form) Reader {
	r.calls = append(r.calls, form.String()+" "+kind.Kind)
	return r.delegate
}

// The client calls OfKind once for each kind and form. A list shares the reader of its items.
func TestKindReaderIsAskedOnce(t *testing.T) {
	cache := &recordingKindReader{delegate: &recordingCache{}}
	c := newServer(t).client(Options{Cache: &CacheOptions{Reader: cache}})

	for range 2 {
		noError(t, c.List(t.Context(), &corev1.PodList{}))
		noError(t, c.Get(t.Context(), keyOfPod, &corev1.Pod{}))
		noError(t, c.Get(t.Context(), keyOfPod, inForm(t, "metadata", kindOfPod)))
		noError(t, c.Get(t.Context(), keyOfPod, inForm(t, "metadata", widgetKind)))
	}

	expect.Equal(t, "calls", cache.calls, []string{"typed Pod", "metadata Pod", "metadata Widget"})
}

func TestKindReaderPassesOptionsAndErrors(t *testing.T) {
	cache := &failingCache{}
	wantOptionsAndErrorsForwarded(t.Context(), t, &recordingKindReader{delegate: cache}, cache)
}
