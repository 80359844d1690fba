// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/routing"
)

// shardManager is the manager of a shard.
type shardManager struct {
	fakeManager
	router fixedRouter
}

func (m *shardManager) NewRouter(controller string, needsElection bool) routing.Router {
	m.router.calls = append(m.router.calls, fmt.Sprint(controller, " ", needsElection))
	return &m.router
}

type fixedRouter struct {
	owned bool
	err   error
	calls []string
}

func (r *fixedRouter) Add(w *routing.Watch) { r.calls = append(r.calls, "Add "+w.Source) }

func (r *fixedRouter) Context(ctx context.Context, w *routing.Watch) context.Context {
	r.calls = append(r.calls, "Context "+w.Source)
	return ctx
}

func (r *fixedRouter) Owns(_ context.Context, key types.NamespacedName, sources []string) (bool, error) {
	r.calls = append(r.calls, fmt.Sprint(key, sources))
	return r.owned, r.err
}

func TestRouterLearnsOfWatchesAndSources(t *testing.T) {
	for _, needsElection := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := &shardManager{}
			m.config.NeedLeaderElection = &needsElection
			c := managed(t, m, nop)
			src, informer := pods(t)
			informer.Synced()
			must(t, c.Watch(src))
			must(t, c.Watch(source.Func(func(_ context.Context, q queue) error {
				for _, e := range []priorityqueue.Event{priorityqueue.Requeued, priorityqueue.Created, priorityqueue.Retried, priorityqueue.Generic} {
					cause := priorityqueue.Cause{Source: e.String(), Event: e}
					q.(priorityqueue.Causal[reconcile.Request]).AddWithCause(priorityqueue.AddOpts{}, cause, request("p"))
				}
				return nil
			})))
			must(t, begin(t, c)())
			want := fmt.Sprintf("%s %t, Add %s, Context %[3]s, a/p [created generic]", c.name, needsElection, src)
			if got := strings.Join(m.router.calls, ", "); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

// The key has failed once in this shard when the router's answer changes.
func TestKeyOfAnotherShardIsForgotten(t *testing.T) {
	for _, test := range []struct {
		router fixedRouter
		want   string
	}{
		{fixedRouter{owned: true}, "2 2 1 0 failing=1"},
		{fixedRouter{}, "1 0 0 0 "},
		{fixedRouter{err: leftError("a")}, "1 0 0 0 "},
		{fixedRouter{err: errTeapot}, "1 2 1 1 failing=1"},
		{fixedRouter{err: errTeapot, owned: true}, "1 2 1 1 failing=1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var lines logLines
			m := &shardManager{router: fixedRouter{owned: true}}
			m.config.Logger = lines.logger(0)
			c := managed(t, m, func(context.Context, reconcile.Request) (reconcile.Result, error) {
				m.router = test.router
				return reconcile.Result{}, errors.New("boom")
			})
			end := begin(t, c)
			c.history.RecordAll()
			must(t, c.Watch(queuing("p")))
			time.Sleep(6 * time.Millisecond)
			failures, records := c.current.queue.NumRequeues(request("p")), len(c.history.State().Objects)
			got := fmt.Sprint(len(lines.with("boom")), failures, records, len(lines.with("which shard")), " ", UnfinishedOf(t, c.name))
			if got != test.want {
				t.Errorf("%+v: runs, failures, records, logged errors and state are %q, want %q", test.router, got, test.want)
			}
			must(t, end())
		})
	}
}

func TestEveryShardOwnsKeysOfOtherTypes(t *testing.T) {
	c := &controller[string]{router: &fixedRouter{}}
	if !c.owns(t.Context(), nil, priorityqueue.Taken[string]{Key: "k"}) {
		t.Error("the key is dropped")
	}
}
