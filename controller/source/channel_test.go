// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func generic(name string) event.GenericEvent { return event.GenericEvent{Object: pod(name, "1")} }

// TestChannel checks that events sent before the start are delivered, and that
// predicates are called.
func TestChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan event.GenericEvent, 2)
		events <- generic("before")
		q := newQueue(t)
		keep := predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetName() != "skipped" })
		src := Channel(events, &handler.EnqueueRequestForObject{}, WithPredicates[client.Object, reconcile.Request](keep))
		_, stop := start(t, t.Context(), src, q)
		events <- generic("after")
		events <- generic("skipped")
		wantQueued(t, q, "before@0 generic:before", "after@0 generic:after")
		close(events)
		synctest.Wait()
		stop()
	})
}

// TestChannelShared checks that two controllers get every event, and that one
// can stop without the other.
func TestChannelShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan event.GenericEvent)
		src := Channel(events, &handler.EnqueueRequestForObject{})
		one, two := newQueue(t), newQueue(t)
		_, stopOne := start(t, t.Context(), src, one)
		_, stopTwo := start(t, t.Context(), src, two)
		events <- generic("p")
		wantQueued(t, one, "p@0 generic:p")
		wantQueued(t, two, "p@0 generic:p")
		stopOne()
		events <- generic("q")
		wantQueued(t, one)
		wantQueued(t, two, "q@0 generic:q")
		stopTwo()
	})
}

// TestChannelRestart checks that a restart loses no events.
func TestChannelRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan event.GenericEvent)
		gate := make(chan struct{})
		h := handler.Funcs{GenericFunc: func(_ context.Context, e event.GenericEvent, q queue) {
			<-gate
			q.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(e.Object)})
		}}
		src := Channel(events, h)
		q := newQueue(t)
		ctx, cancel := context.WithCancel(t.Context())
		run, _ := start(t, ctx, src, q)
		for i := range 5 {
			events <- generic(fmt.Sprint(i))
		}
		synctest.Wait() // the first is in the handler, the others in the buffer
		cancel()
		close(gate)
		<-run.Done()
		if n := len(drain(q)); n == 5 {
			t.Log("all events were handled before the stop; nothing was left")
		}
		delivered := 5 - len(src.(*channel[client.Object, reconcile.Request]).undelivered)
		_, stop := start(t, t.Context(), src, q)
		events <- generic("5")
		synctest.Wait()
		if got := drain(q); len(got) != 6-delivered {
			t.Errorf("after the restart %q is queued, want the %d events that were left and the new one", got, 5-delivered)
		}
		stop()
	})
}

// TestChannelBuffer checks that a sender blocks only while the buffer is full.
func TestChannelBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 3
		events := make(chan event.GenericEvent)
		gate := make(chan struct{})
		h := handler.Funcs{GenericFunc: func(context.Context, event.GenericEvent, queue) { <-gate }}
		_, stop := start(t, t.Context(), Channel(events, h, WithBufferSize[client.Object, reconcile.Request](size)), newQueue(t))
		sent := 0
		go func() {
			for i := range 10 {
				events <- generic(fmt.Sprint(i))
				sent++
			}
		}()
		synctest.Wait()
		// One is in the handler, one with the reader, the rest in the buffer.
		if sent != size+2 {
			t.Errorf("%d events were taken while the handler was busy, want %d", sent, size+2)
		}
		close(gate)
		synctest.Wait()
		if sent != 10 {
			t.Errorf("%d events were taken, want 10", sent)
		}
		stop()
	})
}

// TestChannelOfOtherTypes sends events whose objects are not API objects.
func TestChannelOfOtherTypes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan event.TypedGenericEvent[int])
		h := handler.TypedFuncs[int, reconcile.Request]{GenericFunc: func(_ context.Context, e event.TypedGenericEvent[int], q queue) {
			q.Add(reconcile.Request{NamespacedName: client.ObjectKey{Name: fmt.Sprint(e.Object)}})
		}}
		q := newQueue(t)
		_, stop := start(t, t.Context(), Channel(events, h), q)
		events <- event.TypedGenericEvent[int]{Object: 7}
		wantQueued(t, q, "7@0 generic:")
		stop()
	})
}

// gated returns a handler that queues each object once the gate is closed.
func gated(gate <-chan struct{}) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []reconcile.Request {
		<-gate
		return []reconcile.Request{{NamespacedName: client.ObjectKeyFromObject(obj)}}
	})
}

// At the stop, one event is in the handler, two are in the buffer, and one is with the reader.
func TestChannelDeliversLeftEventsOnceAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events, gate, q := make(chan event.GenericEvent), make(chan struct{}), newQueue(t)
		src := Channel(events, gated(gate), WithBufferSize[client.Object, reconcile.Request](2))
		run, stop := start(t, t.Context(), src, q)
		for _, name := range []string{"a", "b", "c", "d"} {
			events <- generic(name)
		}
		go stop()
		synctest.Wait()
		close(gate)
		<-run.Done()
		wantQueued(t, q, "a@0 generic:a")
		for _, want := range [][]string{{"b@0 generic:b", "c@0 generic:c", "d@0 generic:d"}, nil} {
			_, stop := start(t, t.Context(), src, q)
			wantQueued(t, q, want...)
			stop()
		}
	})
}

func TestChannelKeepsNothingThatAnotherControllerGot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events, gate, other, late := make(chan event.GenericEvent), make(chan struct{}), newQueue(t), newQueue(t)
		src := Channel(events, gated(gate))
		_, stop := start(t, t.Context(), src, newQueue(t))
		start(t, t.Context(), src, other)
		events <- generic("a")
		events <- generic("b")
		synctest.Wait()
		go stop()
		synctest.Wait()
		close(gate)
		wantQueued(t, other, "a@0 generic:a", "b@0 generic:b")
		start(t, t.Context(), src, late)
		wantQueued(t, late)
	})
}

func TestChannelBuffers1024EventsByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan event.GenericEvent, 2000)
		for range cap(events) {
			events <- generic("p")
		}
		start(t, t.Context(), Channel(events, gated(t.Context().Done())), newQueue(t))
		synctest.Wait()
		if got := cap(events) - len(events) - 2; got != 1024 { // the handler and the reader have one each
			t.Errorf("%d events are buffered", got)
		}
	})
}

func TestChannelOptionsAddUpAndCloseIsNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		not := func(rejected int) predicate.TypedPredicate[int] {
			return predicate.NewTypedPredicateFuncs(func(n int) bool { return n != rejected })
		}
		h := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, n int) []reconcile.Request {
			return []reconcile.Request{{NamespacedName: client.ObjectKey{Name: fmt.Sprint(n)}}}
		})
		events, q, with := make(chan event.TypedGenericEvent[int]), newQueue(t), WithPredicates[int, reconcile.Request]
		start(t, t.Context(), Channel(events, h, WithBufferSize[int, reconcile.Request](0), with(not(1), not(2)), with(not(3))), q)
		for n := range 4 {
			events <- event.TypedGenericEvent[int]{Object: n + 1}
		}
		close(events)
		wantQueued(t, q, "4@0 generic:")
	})
}
