// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// In a sharded operator, each replica reconciles a part of the objects. The manager gives each
// controller a router, which the controller asks before a reconcile whether its shard owns the key.

package controller

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/routing"
)

// shardManager is a manager that provides a stubRouter.
type shardManager struct {
	fakeManager
	router stubRouter
}

func (m *shardManager) NewRouter(controller string, needsElection bool) routing.Router {
	m.router.record("NewRouter %s needsElection=%t", controller, needsElection)
	return &m.router
}

// stubRouter records its calls, and answers Owns with owned and err.
type stubRouter struct {
	owned bool
	err   error
	calls []string
}

func (r *stubRouter) record(format string, args ...any) {
	r.calls = append(r.calls, fmt.Sprintf(format, args...))
}

func (r *stubRouter) Add(w *routing.Watch) { r.record("Add %s", w.Source) }

func (r *stubRouter) Context(ctx context.Context, w *routing.Watch) context.Context {
	r.record("Context %s", w.Source)
	return ctx
}

func (r *stubRouter) Owns(_ context.Context, key types.NamespacedName, sources []string) (bool, error) {
	r.record("Owns %s sources=%v", key, sources)
	return r.owned, r.err
}

// The controller tells the router about each watch of a kind, and which sources have queued a key.
func TestRouterLearnsOfWatchesAndSources(t *testing.T) {
	causes := []priorityqueue.Cause{
		{Source: "requeued", Event: priorityqueue.Requeued},
		{Source: "created", Event: priorityqueue.Created},
		{Source: "retried", Event: priorityqueue.Retried},
		{Source: "generic", Event: priorityqueue.Generic},
	}
	queueWithEachCause := source.Func(func(_ context.Context, q queue) error {
		causalQueue := q.(priorityqueue.Causal[reconcile.Request])
		for _, cause := range causes {
			causalQueue.AddWithCause(priorityqueue.AddOpts{}, cause, request("p"))
		}
		return nil
	})
	for _, needsElection := range []bool{true, false} {
		runInVirtualTime(t, fmt.Sprintf("needs election=%t", needsElection), func(t *testing.T) {
			mgr := &shardManager{}
			mgr.config.NeedLeaderElection = &needsElection
			c := managed(t, mgr, nop)
			podWatch, informer := pods(t)
			informer.Synced()
			must(t, c.Watch(podWatch))
			must(t, c.Watch(queueWithEachCause))

			stop := begin(t, c) // returns when the controller is idle
			must(t, stop())

			expect.Equal(t, "calls of the router", mgr.router.calls, []string{
				fmt.Sprintf("NewRouter %s needsElection=%t", c.name, needsElection),
				fmt.Sprint("Add ", podWatch),
				fmt.Sprint("Context ", podWatch),
				"Owns a/p sources=[created generic]", // requeues and retries come from no source
			})
		})
	}
}

// A key fails once, and the router's answer changes before the retry. If the key has left the
// shard, all its state is dropped. If the router fails, the key is requeued without a reconcile.
func TestKeyOfAnotherShardIsForgotten(t *testing.T) {
	type state struct {
		reconciles, requeues, objectsInHistory, routerErrors int
		gauges                                               string // of unfinished objects
	}
	retried := state{reconciles: 2, requeues: 2, objectsInHistory: 1, gauges: "failing=1"}
	postponed := state{reconciles: 1, requeues: 2, objectsInHistory: 1, routerErrors: 1, gauges: "failing=1"}
	forgotten := state{reconciles: 1}

	cases := map[string]struct {
		atRetry stubRouter
		want    state
	}{
		"still owned":                 {atRetry: stubRouter{owned: true}, want: retried},
		"owned by another shard":      {atRetry: stubRouter{owned: false}, want: forgotten},
		"namespace not watched":       {atRetry: stubRouter{err: unwatchedNamespaceError("a")}, want: forgotten},
		"router fails":                {atRetry: stubRouter{err: errTeapot}, want: postponed},
		"router fails but says owned": {atRetry: stubRouter{err: errTeapot, owned: true}, want: postponed},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			var logs logLines
			mgr := &shardManager{router: stubRouter{owned: true}}
			mgr.config.Logger = logs.logger(0)
			c := managed(t, mgr, func(context.Context, reconcile.Request) (reconcile.Result, error) {
				mgr.router = tc.atRetry
				return reconcile.Result{}, errors.New("boom")
			})
			stop := begin(t, c)
			c.history.RecordAll()

			must(t, c.Watch(queuing("p")))
			time.Sleep(firstBackoff + time.Millisecond)

			got := state{
				reconciles:       len(logs.with("boom")),
				requeues:         c.current.queue.NumRequeues(request("p")),
				objectsInHistory: len(c.history.State().Objects),
				routerErrors:     len(logs.with("Cannot find out which shard")),
				gauges:           UnfinishedGauges(t, c.name),
			}
			expect.Equal(t, "state after the retry", got, tc.want)
			must(t, stop())
		})
	}
}

// Only a reconcile.Request can be routed. Other keys are reconciled wherever they are queued.
func TestEveryShardOwnsKeysOfOtherTypes(t *testing.T) {
	c := &controller[string]{router: &stubRouter{owned: false}}

	owned := c.owns(t.Context(), nil, priorityqueue.Taken[string]{Key: "k"})

	expect.Equal(t, "a string key is owned", owned, true)
}
