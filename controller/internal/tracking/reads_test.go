// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/cache/informertest"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/internal/tracking"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/debugpage"
)

var nothing = builder.WithPredicates(predicate.NewPredicateFuncs(func(client.Object) bool { return false }))

func TestGet(t *testing.T) {
	cachedAndLive(t, func(w *world) {
		w.server.Put(secret("other", "1"))
		name := "s"
		w.track(func(ctx context.Context, _ reconcile.Request) error {
			return w.client.Get(ctx, key(name), &corev1.Secret{})
		})
		w.want("at the start", "a")
		w.server.Put(secret("s", "1"))
		w.want("late", "a")
		w.server.Put(secret("s", "2"))
		w.want("changed", "a")
		w.server.Put(secret("other", "2"))
		time.Sleep(time.Hour)
		w.want("another changed", "")
		name = "other"
		w.server.Remove("secrets", "ns", "s")
		w.want("deleted", "a")
		w.server.Put(secret("s", "3"))
		w.want("no longer read", "")
		w.server.Put(secret("other", "3"))
		w.want("now read", "a")
	})
}

func TestListByLabel(t *testing.T) {
	for _, text := range []string{"app=x,team=1", "team in (1,2),app", "app,team!=3", "!old,team notin (3)"} {
		t.Run(text, func(t *testing.T) {
			cachedAndLive(t, func(w *world) {
				selector, err := labels.Parse(text)
				w.must(err)
				w.track(func(ctx context.Context, _ reconcile.Request) error {
					return w.client.List(ctx, &corev1.SecretList{}, client.InNamespace("ns"), client.MatchingLabelsSelector{Selector: selector})
				})
				w.want("at the start", "a")
				elsewhere := secret("s", "1", "app", "x", "team", "1")
				elsewhere.Namespace = "elsewhere"
				w.server.Put(elsewhere)
				w.server.Put(secret("s", "1", "app", "x", "team", "3"))
				w.want("not selected", "")
				w.server.Put(secret("s", "1", "app", "x", "team", "1"))
				w.want("entered", "a")
				w.server.Put(secret("s", "1", "app", "x", "team", "3"))
				w.want("left", "a")
			})
		})
	}
}

func TestListByIndex(t *testing.T) {
	metadata := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "SecretList"}}
	for _, list := range []client.ObjectList{&corev1.SecretList{}, metadata} {
		inWorld(t, manager.Options{}, func(w *world) {
			w.server.Put(pod("b"))
			w.must(w.mgr.GetFieldIndexer().IndexField(w.Context(), &corev1.Secret{}, "value", indexValue))
			w.track(func(ctx context.Context, req reconcile.Request) error {
				return w.client.List(ctx, list, client.MatchingFields{"value": req.Name})
			})
			w.want("at the start", "a b")
			w.server.Put(secret("s", "a"))
			w.want("entered", "a")
			w.server.Put(secret("s", "b"))
			w.want("moved", "a b")
			w.server.Remove("secrets", "ns", "s")
			w.want("deleted", "b")
		})
	}
}

func TestForAndOwnsDecide(t *testing.T) {
	cachedAndLive(t, func(w *world) {
		w.must(w.pods(builder.WithPredicates(predicate.LabelChangedPredicate{})).Owns(&corev1.Secret{}, nothing).TrackReads().
			Complete(w.reconciler(func(ctx context.Context, req reconcile.Request) error {
				w.must(w.client.List(ctx, &corev1.PodList{}))
				return w.getSecret(ctx, req)
			})))
		w.start(w.mgr)
		w.want("at the start", "a")
		own, child := pod("a"), secret("s", "1")
		own.Spec.NodeName = "node"
		child.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "a", Controller: new(true)}}
		w.server.Put(own)
		w.server.Put(child)
		w.want("the own object and a child", "")
		w.server.Put(secret("s", "2"))
		w.want("no longer a child", "a")
	})
}

type wrappedCache struct{ cache.Cache }

func TestWrappers(t *testing.T) {
	options := manager.Options{
		NewCache: func(config *rest.Config, o cache.Options) (cache.Cache, error) {
			c, err := cache.New(config, o)
			return wrappedCache{c}, err
		},
		NewClient: func(config *rest.Config, o client.Options) (client.Client, error) {
			c, err := client.NewWithWatch(config, o)
			return client.WithFieldOwner(client.NewNamespacedClient(interceptor.NewClient(c, interceptor.Funcs{}), "ns"), "owner"), err
		},
	}
	inWorld(t, options, func(w *world) {
		w.track(func(ctx context.Context, _ reconcile.Request) error {
			return w.client.Get(ctx, client.ObjectKey{Name: "s"}, &corev1.Secret{})
		})
		w.want("at the start", "a")
		w.server.Put(secret("s", "1"))
		w.want("late", "a")
	})
}

func TestForeignCache(t *testing.T) {
	err := tracking.New[string](&informertest.FakeInformers{}, tracking.Declared{}).Start(t.Context(), nil)
	if err == nil || !strings.Contains(err.Error(), "cache.New") {
		t.Errorf("got %v, want an error that names cache.New", err)
	}
}

func TestOtherReadersAreNotTracked(t *testing.T) {
	inWorld(t, manager.Options{}, func(w *world) {
		other, err := cluster.New(w.server.Config(), func(o *cluster.Options) { o.Scheme = w.mgr.GetScheme() })
		w.must(err)
		w.must(w.mgr.Add(other))
		var ended context.Context
		w.track(func(ctx context.Context, _ reconcile.Request) error {
			ended = ctx
			for _, r := range []client.Reader{w.mgr.GetAPIReader(), w.mgr.GetCache(), other.GetClient()} {
				w.must(r.List(ctx, &corev1.SecretList{}))
			}
			return nil
		})
		w.want("at the start", "a")
		w.must(w.client.List(ended, &corev1.SecretList{}))
		w.server.Put(secret("s", "1"))
		w.want("created", "")
	})
}

type tenantKey struct {
	client.ObjectKey
	tenant string
}

func TestTypedKeys(t *testing.T) {
	inWorld(t, manager.Options{}, func(w *world) {
		var size func() int
		record := w.reconciler(func(ctx context.Context, req reconcile.Request) error {
			size = tracking.Size[tenantKey](ctx)
			if err := w.client.Get(ctx, req.NamespacedName, &corev1.Pod{}); err != nil {
				return err
			}
			return w.getSecret(ctx, req)
		})
		keys := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []tenantKey {
			return []tenantKey{{client.ObjectKeyFromObject(obj), "one"}}
		})
		w.must(builder.TypedControllerManagedBy[tenantKey](w.mgr).Named("typed").Watches(&corev1.Pod{}, keys).TrackReads().
			Complete(reconcile.TypedFunc[tenantKey](func(ctx context.Context, k tenantKey) (reconcile.Result, error) {
				return record(ctx, reconcile.Request{NamespacedName: k.ObjectKey})
			})))
		w.start(w.mgr)
		w.want("at the start", "a")
		w.server.Put(secret("s", "1"))
		w.want("late", "a")
		w.server.Remove("pods", "ns", "a")
		if w.ran(); size() != 0 {
			w.Errorf("%d entries stay of a key that is gone", size())
		}
	})
}

// unstarted is a manager that leaves it to the test to start the controllers.
type unstarted struct{ manager.Manager }

func (unstarted) Add(manager.Runnable) error { return nil }

func TestControllerStartsAgain(t *testing.T) {
	cachedAndLive(t, func(w *world) {
		c, err := builder.ControllerManagedBy(unstarted{w.mgr}).For(&corev1.Pod{}).TrackReads().Build(w.reconciler(w.getSecret))
		w.must(err)
		w.start(w.mgr)
		w.want("without the controller", "")
		for _, value := range []string{"1", "2"} {
			stop := w.start(c)
			w.want("at the start", "a")
			w.server.Put(secret("s", value))
			w.want("changed", "a")
			stop()
		}
	})
}

func TestWhereChildrenMayBeSkipped(t *testing.T) {
	type B = *builder.Builder
	owner := func(w *world, kind client.Object) handler.EventHandler {
		return handler.EnqueueRequestForOwner(w.mgr.GetScheme(), w.mgr.GetRESTMapper(), kind)
	}
	s := &corev1.Secret{}
	for name, c := range map[string]struct {
		declare func(*world, B) B
		want    bool
	}{
		"no watch":          {func(_ *world, b B) B { return b }, false},
		"Owns":              {func(_ *world, b B) B { return b.Owns(s) }, true},
		"another kind":      {func(_ *world, b B) B { return b.Owns(&corev1.ConfigMap{}) }, false},
		"predicate":         {func(_ *world, b B) B { return b.Owns(s, nothing) }, false},
		"filter":            {func(_ *world, b B) B { return b.Owns(s).WithEventFilter(predicate.GenerationChangedPredicate{}) }, false},
		"metadata":          {func(_ *world, b B) B { return b.Owns(s, builder.OnlyMetadata) }, false},
		"Watches the owner": {func(w *world, b B) B { return b.Watches(s, owner(w, &corev1.Pod{})) }, true},
		"another owner":     {func(w *world, b B) B { return b.Watches(s, owner(w, &corev1.Node{})) }, false},
		"another handler":   {func(_ *world, b B) B { return b.Watches(s, &handler.EnqueueRequestForObject{}) }, false},
		"tracked":           {func(_ *world, b B) B { return b.TrackReads() }, true},
		"tracked, Owns":     {func(_ *world, b B) B { return b.TrackReads().Owns(s) }, true},
		"tracked, hidden":   {func(_ *world, b B) B { return b.TrackReads().Owns(s, nothing) }, false},
	} {
		inWorld(t, manager.Options{}, func(w *world) {
			w.must(c.declare(w, w.pods()).Complete(w.reconciler(func(ctx context.Context, req reconcile.Request) error {
				err := w.getSecret(ctx, req)
				if got := reads.IsWatched(ctx, schema.GroupKind{Kind: "Secret"}); got != c.want {
					w.Errorf("%s: IsWatched is %t", name, got)
				}
				return err
			})))
			w.start(w.mgr)
			w.want(name, "a")
		})
	}
}

func TestDebugPage(t *testing.T) {
	options := liveSecrets()
	options.Controller.DebugPage = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	show := func(path string) string {
		answer := httptest.NewRecorder()
		options.Controller.DebugPage.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+path+"?format=text", nil))
		return answer.Body.String()
	}
	inWorld(t, options, func(w *world) {
		r := w.reconciler(func(ctx context.Context, req reconcile.Request) error {
			w.must(w.client.Get(ctx, req.NamespacedName, &corev1.Pod{}))
			return w.getSecret(ctx, req)
		})
		w.must(w.pods().Named("tracks").TrackReads().Complete(r))
		w.must(w.pods().Named("forgets").Complete(r))
		w.must(w.pods().Named("watches").Owns(&corev1.Secret{}, builder.OnlyMetadata).Complete(r))
		w.start(w.mgr)
		w.want("at the start", "a a a")
		w.server.Put(secret("s", "1"))
		w.want("late", "a")
		if page := show(""); strings.Count(page, "Hint") != 1 || !strings.Contains(show("forgets"), "Hint: it reads Secret, but does not watch it.") {
			w.Errorf("want one hint, for the controller that forgets:\n%s", page)
		}
		if page := show("tracks/ns/a"); !strings.Contains(page, "created Secret s") {
			w.Errorf("want the Secret as a cause:\n%s", page)
		}
	})
}

// An object that cannot be decoded would get no event.
func TestEventIsNotDecoded(t *testing.T) {
	inWorld(t, manager.Options{}, func(w *world) {
		w.server.Put(secret("s", "1"))
		w.track(w.getSecret)
		w.want("at the start", "a")
		broken := w.server.Object("secrets", "ns", "s")
		broken.Object["data"] = "no map"
		w.server.Put(broken)
		w.want("after a change", "a")
		w.server.Put(secret("other", "1"))
		w.want("after a change of another object", "")
		w.server.Remove("secrets", "ns", "s")
		w.want("after the deletion", "a")
	})
}

// The namespace is selected by the reconcile itself, and its event is late.
func TestReadInAJoiningNamespace(t *testing.T) {
	selected := map[string]string{"managed": "yes"}
	inWorld(t, manager.Options{Cache: cache.Options{NamespaceSelector: labels.SelectorFromSet(selected)}}, func(w *world) {
		w.server.Put(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns", Labels: selected}})
		s := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "new", Name: "s"}}
		w.server.Put(s)
		create := sync.OnceValue(func() error {
			w.server.Hold("namespaces")
			return w.client.Create(w.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "new", Labels: selected}})
		})
		w.track(func(ctx context.Context, _ reconcile.Request) error {
			err := create()
			return errors.Join(err, w.client.Get(ctx, client.ObjectKeyFromObject(s), &corev1.Secret{}))
		})
		w.want("at the start", "a")
		w.must(w.err)
		w.server.Release("namespaces")
		w.want("when the namespace has joined", "a")
		w.server.Remove("secrets", "new", "s")
		w.want("after a deletion there", "a")
	})
}
