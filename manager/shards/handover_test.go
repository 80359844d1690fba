// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/debugpage"
	"github.com/wherry-dev/wherry/manager/metrics"
	"github.com/wherry-dev/wherry/manager/shards"
)

// All sleeps in this file pass virtual time, in which the replicas act.

// keepBusy changes all objects each second, so that the server sees who writes.
func (w *world) keepBusy(seconds int) {
	for range seconds {
		for _, ns := range w.namespaces {
			w.touch(ns, time.Now().String())
		}
		time.Sleep(time.Second)
	}
}

func TestAdoptShardsAndGoBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, logged := newWorld(t, 4), &notes{}
		old := w.start("old", 0)
		w.keepBusy(2)
		a, b := w.start("a", 4, logged.log), w.start("b", 4)
		w.keepBusy(20)
		w.has("beside a leader", map[string]int{"old": 1})
		logged.contain(t, "Waiting for the unsharded leader to stop")
		w.end(old)
		w.keepBusy(3)
		w.has("after the leader", map[string]int{"a": 2, "b": 2})
		back := w.start("back", 0, logged.log)
		w.end(a)
		w.keepBusy(45)
		w.has("beside a candidate", map[string]int{"b": 4})
		logged.contain(t, "another LeaderElectionID")
		w.end(b)
		w.keepBusy(3)
		w.has("after the shards", map[string]int{"back": 1})
		w.end(back)
	})
}

func TestShardsEndBeforeTheLeaseOfTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		a := w.start("a", 4)
		w.keepBusy(3)
		back := w.start("back", 0)
		a.link.set(leaderCut)
		w.keepBusy(45)
		w.has("at the end", map[string]int{"back": 1})
		w.end(a, back)
	})
}

// TestSlowServer checks shards on a server that is just fast enough for plain leader election.
func TestSlowServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		w.server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if r.Resource == "leases" {
				time.Sleep(4500 * time.Millisecond)
			}
			return w.check(r, serve)
		})
		a, b := w.start("a", 4), w.start("b", 4)
		time.Sleep(time.Minute)
		for range 5 {
			w.keepBusy(7)
			w.has("both", map[string]int{"a": 2, "b": 2})
		}
		b.link.set(cut)
		time.Sleep(time.Minute)
		w.has("b died", map[string]int{"a": 4})
		w.end(a, b)
	})
}

// TestNewOwnerCatchesUp checks that a warm cache shows the last writes of the former owner, however late its watch is.
func TestNewOwnerCatchesUp(t *testing.T) {
	for count := range 2 {
		for _, late := range []time.Duration{5 * time.Second, time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				w, saw := newWorld(t, 0), &notes{}
				w.server.Put(pod("ns", "deleted"))
				operator := setup(func(m manager.Manager) error {
					_, err := m.GetCache().GetInformer(t.Context(), &corev1.Pod{})
					return errors.Join(err, m.Add(manager.RunnableFunc(func(ctx context.Context) error {
						var list corev1.PodList
						err := m.GetClient().List(ctx, &list)
						for _, p := range list.Items {
							saw.add(p.Name)
						}
						<-ctx.Done()
						time.Sleep(5 * time.Second) // the next owner warms up
						return err
					})))
				})
				a := w.start("a", count, operator)
				time.Sleep(3 * time.Second)
				b := w.start("b", count, operator)
				a.stop()
				time.Sleep(4 * time.Second)
				w.server.Hold("pods")
				w.server.Put(pod("ns", "created"))
				w.server.Remove("pods", "ns", "deleted")
				time.Sleep(late)
				w.server.Release("pods")
				time.Sleep(time.Second)
				saw.are(t, fmt.Sprint(count, " shards, ", late), "created", "deleted")
				w.end(a, b)
			})
		}
	}
}

func TestSlowShardIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, logged := newWorld(t, 0), &notes{}
		var slow atomic.Bool
		slow.Store(true)
		a := w.start("a", 2, logged.log, setup(func(m manager.Manager) error {
			return m.Add(manager.RunnableFunc(func(ctx context.Context) error {
				if <-ctx.Done(); slow.Swap(false) {
					time.Sleep(time.Minute)
					if m.GetClient().Create(context.Background(), pod("ns", "late")) == nil {
						t.Error("a shard that was given up can write")
					}
				}
				return nil
			}))
		}))
		time.Sleep(3 * time.Second)
		b := w.start("b", 2)
		time.Sleep(70 * time.Second)
		w.has("after the move", map[string]int{"a": 1, "b": 1})
		logged.contain(t, "Gave up a shard")
		w.end(a, b)
	})
}

func unowned(t *testing.T) float64 {
	t.Helper()
	families, err := metrics.Registry.Gather()
	for _, f := range families {
		if f.GetName() == "wherry_shards_unowned" {
			return f.GetMetric()[0].GetGauge().GetValue()
		}
	}
	t.Error("the metric is missing", err)
	return 0
}

func TestMaxPerReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, logged := newWorld(t, 4), &notes{}
		limit := func(_ *manager.Options, o *shards.Options) { o.MaxPerReplica = 2 }
		all := []*process{w.start("a", 8, limit, logged.log)}
		time.Sleep(20 * time.Second)
		logged.contain(t, "raise MaxPerReplica")
		if n := unowned(t); n != 6 {
			t.Errorf("the metric counts %v shards without an owner, want 6", n)
		}
		for _, name := range []string{"b", "c", "d"} {
			all = append(all, w.start(name, 8, limit))
			time.Sleep(300 * time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		w.has("all four", map[string]int{"a": 2, "b": 2, "c": 2, "d": 2})
		if n, filled := unowned(t), len(w.cachesOf("a")); n != 0 || filled != 2 {
			t.Errorf("%v shards have no owner, and the first replica has filled %d caches; want 0 and 2", n, filled)
		}
		w.end(all...)
	})
}

func TestDebugPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 12)
		page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
		a := w.start("a", 4, func(o *manager.Options, _ *shards.Options) { o.Controller.DebugPage = page })
		b := w.start("b", 4)
		time.Sleep(15 * time.Second)
		answer := httptest.NewRecorder()
		page.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+"?format=json", nil))
		var got debugpage.Overview
		if err := json.Unmarshal(answer.Body.Bytes(), &got); err != nil {
			t.Error(err)
		}
		w.end(a, b)
		shown := &notes{}
		for _, s := range got.Shards {
			shown.add(fmt.Sprint(w.processes[s.Owner], " ", s.Self))
		}
		shown.are(t, "owners", "a true", "a true", "b false", "b false")
		if len(got.Controllers) != 1 || len(got.Cache) != 1 || got.Cache[0].Objects == 0 || len(got.Controllers[0].Objects) != got.Cache[0].Objects {
			t.Errorf("the page lacks the controller or the cache: %s", answer.Body)
		}
	})
}

// The replica reads the leases only every two seconds, but knows at once which it has acquired.
func TestDebugPageAfterStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 12)
		page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
		a := w.start("a", 4, func(o *manager.Options, _ *shards.Options) { o.Controller.DebugPage = page })
		defer w.end(a)
		for end := time.Now().Add(time.Minute); len(w.unfinished()) > 0 && time.Now().Before(end); {
			time.Sleep(10 * time.Millisecond) // virtual time
		}
		answer := httptest.NewRecorder()
		page.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+"?format=json", nil))
		var got debugpage.Overview
		if err := json.Unmarshal(answer.Body.Bytes(), &got); err != nil {
			t.Error(err)
		}
		shown := &notes{}
		for _, s := range got.Shards {
			shown.add(fmt.Sprint(s.Owner != "", " ", s.Self))
		}
		shown.are(t, "owners", "true true", "true true", "true true", "true true")
	})
}
