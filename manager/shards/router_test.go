// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

// settle passes enough virtual time for a replica to start and do its work.
func settle() { time.Sleep(5 * time.Second) }

// notes collects lines from several goroutines.
type notes struct {
	mu    sync.Mutex
	lines []string
}

func (n *notes) add(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, line)
}

func (n *notes) take() (lines []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	lines, n.lines = n.lines, nil
	return slices.Sorted(slices.Values(lines))
}

func (n *notes) are(t *testing.T, what string, want ...string) {
	t.Helper()
	if got := n.take(); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func (n *notes) contain(t *testing.T, want string) {
	t.Helper()
	if !strings.Contains(strings.Join(n.take(), "\n"), want) {
		t.Errorf("no line has %q", want)
	}
}

func (n *notes) log(o *manager.Options, _ *shards.Options) {
	o.Logger = funcr.New(func(_, line string) { n.add(line) }, funcr.Options{})
}

// reconciler notes each request, and what a Get says if it fails.
func (n *notes) reconciler(m manager.Manager, kind client.Object) reconcile.Func {
	return func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		switch err := m.GetClient().Get(ctx, req.NamespacedName, kind.DeepCopyObject().(client.Object)); {
		case apierrors.IsNotFound(err):
			n.add(req.Name + " is gone")
		case err != nil:
			n.add(err.Error())
		default:
			n.add(req.Name)
		}
		return reconcile.Result{}, nil
	}
}

func setup(f func(manager.Manager) error) func(*manager.Options, *shards.Options) {
	return func(_ *manager.Options, o *shards.Options) { o.Setup = f }
}

type kinds = []client.Object

func listing(byUID, whole kinds) func(*manager.Options, *shards.Options) {
	return func(_ *manager.Options, o *shards.Options) { o.ByUID, o.Whole = byUID, whole }
}

func pod(namespace, name string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
}

func indexPods(m manager.Manager) error {
	return m.GetFieldIndexer().IndexField(context.Background(), &corev1.Pod{}, "initial", func(o client.Object) []string { return []string{o.GetName()[:1]} })
}

// families creates 12 parents, each with a pod of the same name in a namespace of that name, or changes the pods.
func (w *world) families(kind client.Object) (names []string) {
	for i := range 12 {
		name, parent, kindName := fmt.Sprint(i, "-family"), kind.DeepCopyObject().(client.Object), "Node"
		if _, ok := parent.(*corev1.ConfigMap); ok {
			parent.SetNamespace(name)
			kindName = "ConfigMap"
		}
		parent.SetName(name)
		parent.SetUID(types.UID(fmt.Sprint(i, "-4d4f-9d2c")))
		if !w.server.Load(parent) {
			w.server.Put(parent)
		}
		child := pod(name, name)
		child.Annotations = map[string]string{"at": time.Now().String()}
		child.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: kindName, Name: name, UID: parent.GetUID(), Controller: new(true)}}
		w.server.Put(child)
		names = append(names, name)
	}
	return names
}

// TestParentsAndChildren checks that each event leads to exactly one reconcile, however the kinds are divided.
func TestParentsAndChildren(t *testing.T) {
	node, cm, pods := &corev1.Node{}, &corev1.ConfigMap{}, &corev1.Pod{}
	for name, c := range map[string]struct {
		parent       client.Object
		byUID, whole kinds
	}{
		"by namespace":                   {cm, nil, nil},
		"whole children":                 {cm, nil, kinds{pods}},
		"whole parents":                  {cm, nil, kinds{cm}},
		"parents by UID":                 {cm, kinds{cm}, nil},
		"cluster-scoped, by UID":         {node, kinds{node}, nil},
		"cluster-scoped, whole children": {node, kinds{node}, kinds{pods}},
		"cluster-scoped and whole":       {node, nil, kinds{node}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, parents, children := newWorld(t, 0), &notes{}, &notes{}
			names := w.families(c.parent)
			p := w.start("a", 4, listing(c.byUID, c.whole), setup(func(m manager.Manager) error {
				return errors.Join(indexPods(m), ctrl.NewControllerManagedBy(m).For(pods).Complete(children.reconciler(m, pods)),
					ctrl.NewControllerManagedBy(m).For(c.parent).Owns(pods).Complete(parents.reconciler(m, c.parent)))
			}))
			defer w.end(p)
			settle()
			parents.are(t, name+", at the start", names...)
			children.are(t, name+", children", names...)
			w.server.Forget()
			w.families(c.parent)
			settle()
			parents.are(t, name+", after changes", names...)
			if n := w.server.Count("LIST nodes") + w.server.Count("LIST configmaps"); n > 0 {
				t.Errorf("%s: the events took %d requests", name, n)
			}
			w.server.Remove("nodes", "", names[0])
			w.server.Remove("configmaps", names[0], names[0])
			settle()
			w.server.Remove("pods", names[0], names[0])
			settle()
			parents.are(t, name+", after deletions", names[0]+" is gone", names[0]+" is gone")
		})
	}
}

// TestChildrenEnterSchemeLate checks that the first shard too caches all children if their type is unknown to Complete.
func TestChildrenEnterSchemeLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, parents, node, scheme := newWorld(t, 0), &notes{}, &corev1.Node{}, runtime.NewScheme()
		scheme.AddKnownTypes(corev1.SchemeGroupVersion, node, &corev1.NodeList{})
		metav1.AddToGroupVersion(scheme, corev1.SchemeGroupVersion)
		addPods := sync.OnceFunc(func() { scheme.AddKnownTypes(corev1.SchemeGroupVersion, &corev1.Pod{}, &corev1.PodList{}) })
		names := w.families(node)
		defer w.end(w.start("a", 2, listing(kinds{node}, nil), func(o *manager.Options, _ *shards.Options) { o.Scheme = scheme },
			setup(func(m manager.Manager) error {
				defer addPods()
				return ctrl.NewControllerManagedBy(m).For(node).Owns(&corev1.Pod{}).Complete(parents.reconciler(m, node))
			})))
		settle()
		parents.take()
		w.families(node)
		settle()
		parents.are(t, "after changes of the children", names...)
	})
}

// TestChildrenByUID checks that a watch whose events can miss their shard is reported, and stops no other work.
func TestChildrenByUID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, logged, reconciled, cm := newWorld(t, 2), &notes{}, &notes{}, &corev1.ConfigMap{}
		defer w.end(w.start("a", 2, logged.log, listing(kinds{&corev1.Pod{}}, nil), setup(func(m manager.Manager) error {
			return ctrl.NewControllerManagedBy(m).For(cm).Owns(&corev1.Pod{}).Complete(reconciled.reconciler(m, cm))
		})))
		settle()
		logged.contain(t, "list Pod in shards.Options.Whole")
		reconciled.are(t, "reconciled", "object", "object")
	})
}

// hasError checks that the first logged error has a text, or that there is none if the text is empty.
func (n *notes) hasError(t *testing.T, want string) {
	t.Helper()
	errs := slices.DeleteFunc(n.take(), func(line string) bool { return strings.HasPrefix(line, `"level"`) })
	if (len(errs) == 0) != (want == "") || len(errs) > 0 && !strings.Contains(errs[0], want) {
		t.Errorf("logged the errors %q, want %q", errs, want)
	}
}

func TestCustomKeys(t *testing.T) {
	for want, whole := range map[string]kinds{"": nil, "use For and reconcile.Request": {&corev1.ConfigMap{}}} {
		synctest.Test(t, func(t *testing.T) {
			w, logged := newWorld(t, 2), &notes{}
			keys := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []string { return []string{o.GetNamespace()} })
			defer w.end(w.start("a", 2, logged.log, listing(nil, whole), setup(func(m manager.Manager) error {
				return builder.TypedControllerManagedBy[string](m).Named("custom").Watches(&corev1.ConfigMap{}, keys).
					Complete(reconcile.TypedFunc[string](func(context.Context, string) (reconcile.Result, error) { return reconcile.Result{}, nil }))
			})))
			settle()
			logged.hasError(t, want)
		})
	}
}

// TestChannel checks that shards which compete for the events of a channel are reported, and that the advice works.
func TestChannel(t *testing.T) {
	for _, want := range []string{"", "call source.Channel once"} {
		synctest.Test(t, func(t *testing.T) {
			w, logged, reconciled, cm := newWorld(t, 8), &notes{}, &notes{}, &corev1.ConfigMap{}
			events := make(chan event.GenericEvent)
			newSource := func() source.Source { return source.Channel(events, &handler.EnqueueRequestForObject{}) }
			if want == "" {
				newSource = sync.OnceValue(newSource)
			}
			defer w.end(w.start("a", 4, logged.log, setup(func(m manager.Manager) error {
				private := source.Channel(make(chan event.GenericEvent), &handler.EnqueueRequestForObject{})
				return ctrl.NewControllerManagedBy(m).For(cm).WatchesRawSource(newSource()).WatchesRawSource(private).Complete(reconciled.reconciler(m, cm))
			})))
			settle()
			all := reconciled.take()
			for _, ns := range w.namespaces {
				events <- event.GenericEvent{Object: pod(ns, "object")}
			}
			settle()
			if logged.hasError(t, want); want == "" {
				reconciled.are(t, "reconciled", all...)
			}
		})
	}
}

// TestSettingsInMemory checks a controller that each shard needs for the same object.
func TestSettingsInMemory(t *testing.T) {
	for elected, runs := range map[bool]int{true: 1, false: 3} {
		synctest.Test(t, func(t *testing.T) {
			w, logged, reconciled, cm := newWorld(t, 1), &notes{}, &notes{}, &corev1.ConfigMap{}
			defer w.end(w.start("a", 3, logged.log, listing(nil, kinds{cm}), setup(func(m manager.Manager) error {
				return ctrl.NewControllerManagedBy(m).For(cm).WithOptions(controller.Options{NeedLeaderElection: &elected}).Complete(reconciled.reconciler(m, cm))
			})))
			settle()
			reconciled.are(t, "reconciled", slices.Repeat([]string{"object"}, runs)...)
			if elected {
				logged.contain(t, "set its NeedLeaderElection to false")
			}
		})
	}
}

func TestOtherShardsNeverLookDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, logged := newWorld(t, 0), &notes{}
		name := w.families(&corev1.Node{})[0]
		p := w.start("a", 4, logged.log, listing(kinds{&corev1.Node{}}, nil))
		defer w.end(p)
		settle()
		for _, c := range w.cachesOf("a") {
			if err := c.Get(t.Context(), client.ObjectKey{Name: name}, &corev1.Node{}); err != nil && !strings.Contains(err.Error(), "from ByUID to Whole") {
				t.Error(err)
			}
			if err := c.Get(t.Context(), client.ObjectKey{Name: "missing"}, &corev1.Node{}); !apierrors.IsNotFound(err) {
				t.Errorf("a missing object: %v", err)
			}
			if err := c.List(t.Context(), &corev1.PodList{}); err != nil {
				t.Error(err)
			}
		}
		settle()
		logged.contain(t, "A List returns only the objects of its shard")
	})
}

// TestCentralObject checks a watch whose handler finds the objects of all namespaces, in the cache or on the server.
func TestCentralObject(t *testing.T) {
	for _, whole := range []kinds{nil, {&corev1.Pod{}}} {
		for _, live := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w, logged, reconciled := newWorld(t, 12), &notes{}, &notes{}
				p := w.start("a", 4, logged.log, listing(nil, whole), setup(func(m manager.Manager) error {
					reader := map[bool]client.Reader{false: m.GetClient(), true: m.GetAPIReader()}[live]
					all := handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) (requests []reconcile.Request) {
						var list corev1.ConfigMapList
						if err := reader.List(ctx, &list); err != nil {
							t.Error(err)
						}
						for _, cm := range list.Items {
							requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&cm)})
						}
						return requests
					})
					return ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Watches(&corev1.Pod{}, all).Complete(reconciled.reconciler(m, &corev1.ConfigMap{}))
				}))
				defer w.end(p)
				settle()
				reconciled.take()
				logged.take()
				w.server.Put(pod("operator", "central"))
				settle()
				if whole == nil {
					logged.contain(t, "list Pod in shards.Options.Whole")
					return
				}
				reconciled.are(t, "reconciled", slices.Repeat([]string{"object"}, 12)...)
				logged.are(t, "logged")
			})
		}
	}
}

func TestListedNamespaces(t *testing.T) {
	for _, n := range []int{20, 1} { // with one, most shards have none
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, n)
			p := w.start("a", 8, func(o *manager.Options, _ *shards.Options) {
				o.Cache.DefaultNamespaces = map[string]cache.Config{}
				for _, ns := range w.namespaces {
					o.Cache.DefaultNamespaces[ns] = cache.Config{}
				}
			})
			defer w.end(p)
			settle()
			held := 0
			for _, c := range w.cachesOf("a") {
				var list corev1.ConfigMapList
				if err := errors.Join(c.List(t.Context(), &list), client.IgnoreNotFound(c.Get(t.Context(), client.ObjectKey{}, &corev1.ConfigMap{}))); err != nil {
					t.Error(err)
				}
				held += len(list.Items)
			}
			if watches := w.server.Count("WATCH configmaps"); watches != n || held != n || len(w.unfinished()) > 0 {
				t.Errorf("%d namespaces: %d watches, %d objects, work left in %q", n, watches, held, w.unfinished())
			}
		})
	}
}

// TestOuterClient reads as a webhook does, in a replica that has no shard.
func TestOuterClient(t *testing.T) {
	for wantWatches, whole := range []kinds{nil, {&corev1.Pod{}}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 0)
			name, hidden := w.families(&corev1.Node{})[0], pod("ns", "1-hidden")
			hidden.Labels = map[string]string{"hidden": ""}
			w.server.Put(hidden)
			a := w.start("a", 1)
			settle()
			b := w.start("b", 1, setup(indexPods), listing(nil, whole), func(o *manager.Options, _ *shards.Options) {
				o.Cache.DefaultLabelSelector, _ = labels.Parse("!hidden")
			})
			defer w.end(a, b)
			settle()
			c, list := b.GetClient(), &corev1.PodList{}
			if err := c.List(t.Context(), list, client.MatchingFields{"initial": "1"}); err != nil || len(list.Items) != 3 {
				t.Errorf("an index of Setup finds %d objects, want 3: %v", len(list.Items), err)
			}
			if err := c.List(t.Context(), list, client.MatchingFields{"unknown": "1"}); err == nil {
				t.Error("a List without an index works")
			}
			if err := c.Get(t.Context(), client.ObjectKey{Namespace: name, Name: name}, &corev1.Pod{}); err != nil {
				t.Error(err)
			}
			if err := c.Get(t.Context(), client.ObjectKeyFromObject(hidden), hidden); !apierrors.IsNotFound(err) {
				t.Errorf("an object outside the cache's selector: %v", err)
			}
			if n := w.server.Count("WATCH pods"); n != wantWatches {
				t.Errorf("%d watches, want %d", n, wantWatches)
			}
		})
	}
}
