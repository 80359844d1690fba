// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
	"github.com/wherry-dev/wherry/manager/shards"
)

// has checks how many shards each process has.
func (w *world) has(what string, want map[string]int) {
	w.Helper()
	if got := w.owned(); !maps.Equal(got, want) {
		w.Errorf("%s: shards by process: %v, want %v", what, got, want)
	}
}

// TestBalance checks the shards of replicas that join, leave and die.
func TestBalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 100)
		a := w.start("a", 8)
		time.Sleep(5 * time.Second)
		w.has("alone", map[string]int{"a": 8})
		if left := w.unfinished(); len(left) > 0 {
			t.Errorf("no work was done in %q", left)
		}
		held := 0
		for _, c := range w.cachesOf("a") {
			var list corev1.ConfigMapList
			if err := c.List(t.Context(), &list); err != nil {
				t.Error(err)
			}
			held += len(list.Items)
		}
		if held != len(w.namespaces) || w.wrote["a"] != len(w.namespaces) {
			t.Errorf("the caches hold %d objects, and %d were written; want %d", held, w.wrote["a"], len(w.namespaces))
		}

		b, c := w.start("b", 8), w.start("c", 8)
		time.Sleep(10 * time.Second)
		if n := slices.Sorted(maps.Values(w.owned())); !slices.Equal(n, []int{2, 3, 3}) {
			t.Errorf("three replicas have %d shards", n)
		}
		before := w.owned()
		w.end(b) // returns when b has stopped
		time.Sleep(5 * time.Second)
		w.has("b left", map[string]int{"a": 4, "c": 4})
		if started := len(w.cachesOf("a")) - 8; started > 4-before["a"]+1 {
			t.Errorf("a started %d shards again", started)
		}

		c.link.set(cut)
		c.stop()
		died := time.Now()
		for w.owned()["a"] < 8 && time.Since(died) < time.Minute {
			time.Sleep(100 * time.Millisecond)
		}
		if took := time.Since(died); took < lasts-3*time.Second || took > lasts+3*time.Second {
			t.Errorf("the shards of a replica that died had a new owner after %s", took)
		}
		for _, ns := range w.namespaces {
			w.touch(ns, "1")
		}
		time.Sleep(time.Second)
		if left := w.unfinished(); len(left) > 0 {
			t.Errorf("no work was done in %q", left)
		}
		w.end(a, c)
	})
}

// TestAnotherCount checks a rolling update that changes the number of shards: the new replicas wait until the last old one has
// stopped, and so does an old one that starts late. The server checks that no object has two owners.
func TestAnotherCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 20)
		a, b := w.start("a", 4), w.start("b", 4)
		time.Sleep(10 * time.Second)
		c := w.start("c", 6)
		time.Sleep(10 * time.Second)
		late := w.start("late", 4)
		time.Sleep(10 * time.Second)
		w.has("one is new", map[string]int{"a": 2, "b": 2})
		w.end(a, late)
		d := w.start("d", 6)
		time.Sleep(10 * time.Second)
		w.has("one is old", map[string]int{"b": 4})
		w.end(b)
		time.Sleep(10 * time.Second)
		w.has("all are new", map[string]int{"c": 3, "d": 3})
		for _, ns := range w.namespaces {
			w.touch(ns, "1")
		}
		time.Sleep(time.Second)
		if left := w.unfinished(); len(left) > 0 {
			t.Errorf("no work was done in %q", left)
		}
		w.end(c, d)
	})
}

// TestMissedChangeOfCount checks a replica that is starting when it loses its connection, and misses that the number of shards changes.
// When it has the connection again, it must not take shards that exist only with the old number.
func TestMissedChangeOfCount(t *testing.T) {
	step := 1
	if testing.Short() {
		step = 7
	}
	for delay := 0; delay < 20; delay += step { // it is interrupted at different steps
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 40)
			old := w.start("old", 6)
			time.Sleep(time.Duration(delay) * 10 * time.Millisecond)
			old.link.set(cut)
			next := w.start("next", 2)
			time.Sleep(time.Minute)
			w.has("without the old one", map[string]int{"next": 2})
			old.link.set(up)
			for range 100 {
				time.Sleep(50 * time.Millisecond)
				w.has("with the old one", map[string]int{"next": 2})
			}
			w.end(old, next)
		})
	}
}

// TestKinds checks kinds that are not divided by namespace, and reads of another shard.
func TestKinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 40)
		for i := range 40 {
			node := &corev1.Node{}
			node.Name, node.UID = fmt.Sprint("node-", i), types.UID(fmt.Sprint(i, "-4d4f-9d2c"))
			w.server.Put(node)
		}
		nothing := reconcile.Func(func(_ context.Context, _ reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil })
		p := w.start("a", 4, func(_ *manager.Options, o *shards.Options) {
			o.ByUID, o.Whole = []client.Object{&corev1.Node{}}, []client.Object{&corev1.Pod{}, &corev1.Event{}}
			setup := o.Setup
			o.Setup = func(m manager.Manager) error {
				if err := setup(m); err != nil {
					return err
				}
				return ctrl.NewControllerManagedBy(m).For(&corev1.Node{}).Complete(nothing)
			}
		})
		pod := &corev1.Pod{}
		pod.Namespace, pod.Name = w.namespaces[0], "shared"
		w.server.Put(pod)
		time.Sleep(5 * time.Second)
		nodes, elsewhere := 0, 0
		for _, c := range w.cachesOf("a") {
			var list corev1.NodeList
			if err := c.List(t.Context(), &list); err != nil || len(list.Items) == 40 {
				t.Errorf("%d nodes in one shard, %v", len(list.Items), err)
			}
			nodes += len(list.Items)
			if err := c.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); err != nil {
				t.Errorf("a kind that each shard has whole: %v", err)
			}
			if err := c.Get(t.Context(), client.ObjectKey{Namespace: w.namespaces[0], Name: "object"}, &corev1.ConfigMap{}); err != nil {
				if elsewhere++; !strings.Contains(err.Error(), "is in another shard") {
					t.Error(err)
				}
			}
			if err := c.List(t.Context(), &corev1.NamespaceList{}); err == nil || !strings.Contains(err.Error(), "Namespace has no namespaces: list it in ByUID") {
				t.Errorf("a kind that is not listed: %v", err)
			}
		}
		if nodes != 40 || elsewhere != 3 {
			t.Errorf("%d nodes in all shards, and %d shards do not have a namespace; want 40 and 3", nodes, elsewhere)
		}
		w.end(p)
	})
}

// TestServerWithoutFilter checks that a server which sends the objects of all shards is reported once. The other tests check that the
// caches drop them, because the test server never filters.
func TestServerWithoutFilter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		var lines atomic.Int32
		logger := funcr.New(func(_, line string) {
			if strings.Contains(line, "cannot filter by shard") {
				lines.Add(1)
			}
		}, funcr.Options{})
		p := w.start("a", 8, func(o *manager.Options, _ *shards.Options) { o.Logger = logger })
		time.Sleep(time.Minute)
		if n := lines.Load(); n != 1 {
			t.Errorf("%d log lines say that the server does not filter, want 1", n)
		}
		w.end(p)
	})
}

// TestFailingSetup checks that an error of Setup ends the process's manager, and names the shard.
func TestFailingSetup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		for want, setup := range map[string]func(manager.Manager) error{
			"shard 0: set up the controllers: no luck": func(manager.Manager) error { return fmt.Errorf("no luck") },
			"must not add webhooks":                    func(m manager.Manager) error { m.GetWebhookServer(); return nil },
			"every replica serves them": func(m manager.Manager) error {
				for range 2 { // as the Setup of two shards does
					m.GetWebhookServer().Register("/check", http.NotFoundHandler())
				}
				return nil
			},
		} {
			p := w.start("a", 1, func(_ *manager.Options, o *shards.Options) { o.Setup = setup })
			if <-p.ended; p.err == nil || !strings.Contains(p.err.Error(), want) {
				t.Errorf("ended with %v, want %q", p.err, want)
			}
		}
	})
}

func TestInvalidOptions(t *testing.T) {
	w := newWorld(t, 0)
	setup := func(manager.Manager) error { return nil }
	for want, c := range map[string]struct {
		id string
		o  shards.Options
	}{
		"Count is 0":                {lease, shards.Options{Setup: setup}},
		"MaxPerReplica is -1":       {lease, shards.Options{Count: 1, MaxPerReplica: -1, Setup: setup}},
		"Setup is nil":              {lease, shards.Options{Count: 1}},
		"LeaderElectionID is empty": {"", shards.Options{Count: 1, Setup: setup}},
		"also the value of a label": {"a/b", shards.Options{Count: 1, Setup: setup}},
		"Node is listed twice":      {lease, shards.Options{Count: 1, Setup: setup, ByUID: []client.Object{&corev1.Node{}}, Whole: []client.Object{&corev1.Node{}}}},
	} {
		_, err := shards.NewManager(w.server.Config(), manager.Options{LeaderElectionID: c.id, LeaderElectionNamespace: "default"}, c.o)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestInvalidOptionsOfTheManager(t *testing.T) {
	sharded := shards.Options{Count: 1, Setup: func(manager.Manager) error { return nil }, Whole: kinds{&corev1.Node{}}}
	for want, o := range map[string]manager.Options{
		"one lease each":        {LeaderElectionResourceLockInterface: (&fake.Board{}).Lock("a")},
		"unknown resource lock": {LeaderElectionResourceLock: "configmaps"},
		"RenewDeadline 1h":      {RenewDeadline: new(time.Hour)},
		"v1.Node":               {Scheme: runtime.NewScheme()},
		"missing port":          {HealthProbeBindAddress: "127.0.0.1"},
	} {
		o.LeaderElectionID, o.LeaderElectionNamespace = lease, "default"
		_, err := shards.NewManager(servertest.New().Config(), o, sharded)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	_, err := shards.NewManager(nil, manager.Options{}, sharded)
	if !strings.Contains(fmt.Sprint(err), "config is nil") {
		t.Errorf("without a config: %v", err)
	}
}

func TestOuterManagerNeedsNoLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		p := w.start("a", 2, func(o *manager.Options, _ *shards.Options) { o.LeaderElection = true })
		defer w.end(p)
		settle()
		w.has("with LeaderElection", map[string]int{"a": 2})
		select {
		case <-p.Elected():
		default:
			t.Error("the runnables of the outer manager do not run")
		}
	})
}
