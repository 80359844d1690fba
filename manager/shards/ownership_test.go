// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/sharding"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/routing"
	"github.com/wherry-dev/wherry/manager"
)

type objects = []client.Object

// Values whose hashes are in the first and in the second of two shards.
var here, there = valueIn(0), valueIn(1)

func valueIn(shard int) string {
	for i := 0; ; i++ {
		if value := fmt.Sprint(i, "-team"); (sharding.HashField(value) >= "8") == (shard == 1) {
			return value
		}
	}
}

// routerRig has the router of a controller in the first of two shards, whose cache runs.
type routerRig struct {
	*replicaRig
	part   *part
	router routing.Router
}

func withRouterRig(t *testing.T, name string, o Options, test func(r routerRig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicaRig(t, manager.Options{}, o)
			p, err := r.setUp(0, 2, "me")
			r.must(err)
			var running sync.WaitGroup
			running.Go(func() { expect.Equal(t, "Start of the cache", p.GetCache().Start(t.Context()), nil) })
			t.Cleanup(running.Wait)
			synctest.Wait()
			test(routerRig{r, p, p.NewRouter("c", true)})
		})
	})
}

// add adds a watch. The source "for" is that of the reconciled kind.
func (r routerRig) add(source string, obj client.Object) *routing.Watch {
	w := &routing.Watch{Source: source, Cache: r.part.GetCache(), Object: obj, Reconciled: source == "for"}
	r.router.Add(w)
	return w
}

func (r routerRig) inform(all ...client.Object) {
	for _, obj := range all {
		_, err := r.part.GetCache().GetInformer(r.Context(), obj)
		r.must(err)
	}
}

const thisShard, anotherShard = true, false

func (r routerRig) owns(namespace, name string, want bool, sources ...string) {
	r.Helper()
	got, err := r.router.Owns(r.Context(), client.ObjectKey{Namespace: namespace, Name: name}, sources)
	r.must(err)
	expect.Equal(r, "owns "+namespace+"/"+name, got, want)
}

// replacePod creates a pod with a new UID.
func (r routerRig) replacePod(namespace, name, uid string) {
	r.server.Remove("pods", namespace, name)
	r.server.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, UID: types.UID(uid)}})
	synctest.Wait()
}

// asked checks the namespaces and field selectors of the requests since the last call.
func (r routerRig) asked(want ...string) {
	r.Helper()
	var got []string
	for _, req := range r.server.Requests() {
		got = append(got, req.Namespace+"/"+strings.TrimPrefix(req.Query.Get("fieldSelector"), "metadata.name="))
	}
	r.server.Forget()
	expect.Equal(r, "requests", got, want)
}

func TestOwnerByUID(t *testing.T) {
	withPods := func(name string, test func(r routerRig)) {
		withRouterRig(t, name, Options{ByUID: objects{&corev1.Node{}, &corev1.Pod{}}}, func(r routerRig) {
			for name, uid := range map[string]string{"a": there, "b": there, "c": there, "mine": here} {
				r.replacePod("ns", name, uid)
			}
			r.add("for", &corev1.Pod{})
			r.inform(&corev1.Pod{})
			r.server.Forget()
			test(r)
		})
	}
	withPods("answers are kept for ten minutes", func(r routerRig) {
		r.owns("ns", "mine", thisShard)
		r.owns("ns", "a", anotherShard, "for")
		r.server.Remove("pods", "ns", "a")
		r.owns("ns", "a", anotherShard)
		r.asked("ns/a")
		time.Sleep(10 * time.Minute)
		r.owns("ns", "a", anotherShard)
		time.Sleep(time.Second)
		r.owns("ns", "a", thisShard)
	})
	withPods("a related kind asks once for the namespace", func(r routerRig) {
		r.server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			req.Query.Set("limit", "2")
			return serve()
		})
		for _, name := range []string{"c", "b", "a"} {
			r.owns("ns", name, anotherShard, "for", "child")
		}
		r.asked("ns/", "ns/") // two pages
		r.owns("ns", "gone", thisShard, "child")
		r.asked("ns/gone")
	})
	withPods("a name that has moved here is reconciled after its deletion", func(r routerRig) {
		r.owns("ns", "a", anotherShard)
		r.replacePod("ns", "a", here)
		r.owns("ns", "a", thisShard)
		r.server.Remove("pods", "ns", "a")
		synctest.Wait()
		r.owns("ns", "a", thisShard)
	})
	withPods("the cache is late", func(r routerRig) {
		r.server.Hold("pods")
		r.replacePod("ns", "new", here)
		r.owns("ns", "new", thisShard)
	})
	withPods("without an answer nothing looks deleted", func(r routerRig) {
		r.fail("LIST")
		key := client.ObjectKey{Namespace: "ns", Name: "a"}
		owned, err := r.router.Owns(r.Context(), key, nil)
		r.wantDown(err)
		expect.Equal(r, "owned", owned, false)
		r.wantDown(r.part.GetCache().Get(r.Context(), key, &corev1.Pod{}))
	})
}

func TestKeyNamesItsKind(t *testing.T) {
	pod, node := &corev1.Pod{}, &corev1.Node{}
	const ours, theirs = "d", "a" // by their CRC-32
	withRouterRig(t, "unknown", Options{}, func(r routerRig) {
		r.add("child", pod)
		r.router.Add(&routing.Watch{Cache: r.outer.GetCache(), Object: pod, Reconciled: true})
		r.add("for", &struct{ corev1.Pod }{})
		r.inform(pod)
		r.owns(there, theirs, thisShard)
		r.owns(there, ours, thisShard)
		r.logged("controller's kind is unknown")
	})
	withRouterRig(t, "with namespaces", Options{Whole: objects{node}}, func(r routerRig) {
		r.add("for", pod)
		r.inform(pod)
		r.owns("", theirs, thisShard)
	})
	withRouterRig(t, "without namespaces, and then both", Options{Whole: objects{node}}, func(r routerRig) {
		r.add("for", node)
		r.inform(node, pod)
		r.owns(there, ours, thisShard)
		r.owns(here, theirs, anotherShard)
		r.add("for", pod)
		r.owns(there, ours, anotherShard)
		r.owns(here, theirs, thisShard)
		r.owns("", ours, thisShard)
		r.owns("", theirs, anotherShard)
		r.logged("Only one shard reconciles")
	})

	for name, o := range map[string]Options{"by namespace": {}, "by UID": {ByUID: objects{pod}}} {
		withRouterRig(t, "without election, "+name, o, func(r routerRig) {
			r.router = r.part.NewRouter("c", false)
			r.replacePod(there, "x", there)
			r.add("for", pod)
			r.inform(pod)
			r.owns(there, "x", anotherShard)
		})
	}
}

func TestDroppedRequestsAreReportedBySource(t *testing.T) {
	pod, node, cm := &corev1.Pod{}, &corev1.Node{}, &corev1.ConfigMap{}
	for source, want := range map[string][]string{
		"for": nil, "whole": nil, "second": {"list Pod in shards.Options.Whole"}, "channel": {`are dropped.*"source"="channel"`},
	} {
		withRouterRig(t, source, Options{Whole: objects{node}}, func(r routerRig) {
			r.add("for", cm)
			r.add("whole", node)
			r.add("first", pod)
			r.add("second", pod)
			r.inform(cm, node, pod)
			r.owns(here, "x", thisShard, source)
			r.logged()
			r.owns(there, "x", anotherShard, "for", source)
			r.logged(want...)
		})
	}
}

func TestChildrenAreCachedWholeOnlyIfNeeded(t *testing.T) {
	pod, node, cm := &corev1.Pod{}, &corev1.Node{}, &corev1.ConfigMap{}
	widened := []string{`caches all.*"kind"="Pod"`}

	for name, c := range map[string]struct {
		parent               client.Object
		byUID, whole, cached objects
		all                  bool
		logged               []string
	}{
		"by namespace":       {parent: cm},
		"whole parents":      {parent: cm, whole: objects{cm}},
		"the same kind":      {parent: pod, byUID: objects{pod}},
		"whole children":     {parent: cm, byUID: objects{cm}, whole: objects{pod}, all: true},
		"parents by UID":     {parent: cm, byUID: objects{cm}, all: true, logged: widened},
		"without namespaces": {parent: node, whole: objects{node}, all: true, logged: widened},
		"too late":           {parent: cm, byUID: objects{cm}, cached: objects{pod}, logged: []string{"list Pod in shards.Options.Whole"}},
	} {
		c.whole = append(c.whole, &corev1.Event{})
		withRouterRig(t, name, Options{ByUID: c.byUID, Whole: c.whole}, func(r routerRig) {
			r.replacePod(there, "x", there)
			r.inform(c.cached...)
			r.add("events", &corev1.Event{})
			r.add("child", pod)
			r.router.Context(r.Context(), r.add("for", c.parent))
			r.logged(c.logged...)
			var list corev1.PodList
			r.must(r.part.GetCache().List(r.Context(), &list))
			expect.Equal(r, "caches the pods of other shards", len(list.Items) > 0, c.all)
			r.router = r.part.NewRouter("everywhere", false)
			r.router.Context(r.Context(), r.add("child", pod))
			r.logged()
			r.router = r.part.NewRouter("without For", true)
			r.router.Context(r.Context(), r.add("child", pod))
			if c.all {
				r.logged("the same requests")
			} else {
				r.logged()
			}
		})
	}
}

func TestIndexBeforeTheControllerDividesNoChildren(t *testing.T) {
	setup := func(m manager.Manager) error {
		err := m.GetFieldIndexer().IndexField(context.Background(), &corev1.Pod{}, "none", func(client.Object) []string { return nil })
		router := m.(routing.Shard).NewRouter("c", true)
		for i, obj := range (objects{&corev1.Node{}, &corev1.Pod{}, &corev1.ConfigMap{}}) {
			router.Add(&routing.Watch{Cache: m.GetCache(), Object: obj, Reconciled: i == 0})
		}
		return err
	}
	withRouterRig(t, "two kinds", Options{ByUID: objects{&corev1.Node{}}, Setup: setup}, func(r routerRig) {
		r.replacePod(there, "x", there)
		r.must(r.part.GetCache().Get(r.Context(), client.ObjectKey{Namespace: there, Name: "x"}, &corev1.Pod{}))
	})
}

func TestOnlyPartialReadsAreReported(t *testing.T) {
	withRouterRig(t, "pods by UID", Options{ByUID: objects{&corev1.Pod{}}}, func(r routerRig) {
		for _, step := range []struct{ namespace, kind string }{{here, "Pod"}, {"", "ConfigMap"}} {
			for _, list := range []client.ObjectList{&corev1.PodList{}, &corev1.ConfigMapList{}} {
				r.must(r.part.GetCache().List(r.Context(), list, client.InNamespace(step.namespace)))
			}
			r.report(&survey{})
			r.logged(`A List returns only.*"kind"="` + step.kind)
		}
		r.server.Forget()
		err := r.part.GetCache().Get(r.Context(), client.ObjectKey{Namespace: here, Name: "x"}, &corev1.ConfigMap{})
		expect.Equal(r, "not found", apierrors.IsNotFound(err), true)
		r.asked()
	})
}
