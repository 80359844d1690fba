// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the client and the cache too, so that one table has all calls.

// newSlowCluster returns a cluster that has sent no request yet, and whose discovery requests take a time each.
func newSlowCluster(t *testing.T, delay time.Duration) cluster.Cluster {
	server := servertest.New()
	server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.Resource != "" {
			return serve()
		}
		select {
		case <-time.After(delay):
			return serve()
		case <-r.HTTP.Context().Done():
			return nil, r.HTTP.Context().Err()
		}
	})
	remote, err := cluster.New(server.Config(), func(o *cluster.Options) { o.Scheme = newScheme() })
	must(t, err)
	return remote
}

func runCluster(t *testing.T, remote cluster.Cluster) {
	ended := make(chan error, 1)
	go func() { ended <- remote.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
	synctest.Wait()
}

type timedCalls map[string]func(context.Context) error

func onlyError[T any](_ T, err error) error { return err }

func callsOfClient(t *testing.T, c client.Client) timedCalls {
	pod := &corev1.Pod{ObjectMeta: named("web")}
	key, patch := client.ObjectKeyFromObject(pod), client.RawPatch(types.MergePatchType, []byte("{}"))
	metadata := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}}
	untyped := &unstructured.Unstructured{}
	must(t, untyped.UnmarshalJSON([]byte(`{"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "default", "name": "web"}}`)))
	config, manager := client.ApplyConfigurationFromUnstructured(untyped), client.FieldOwner("test")
	unchanged := func() error { return nil }
	return timedCalls{
		"Get":                func(ctx context.Context) error { return c.Get(ctx, key, pod) },
		"Get metadata":       func(ctx context.Context) error { return c.Get(ctx, key, metadata) },
		"Get unstructured":   func(ctx context.Context) error { return c.Get(ctx, key, untyped) },
		"List":               func(ctx context.Context) error { return c.List(ctx, &corev1.PodList{}) },
		"Create":             func(ctx context.Context) error { return c.Create(ctx, pod) },
		"Update":             func(ctx context.Context) error { return c.Update(ctx, pod) },
		"Patch":              func(ctx context.Context) error { return c.Patch(ctx, pod, patch) },
		"Apply":              func(ctx context.Context) error { return c.Apply(ctx, config, manager) },
		"Delete":             func(ctx context.Context) error { return c.Delete(ctx, pod) },
		"DeleteAllOf":        func(ctx context.Context) error { return c.DeleteAllOf(ctx, pod, client.InNamespace("default")) },
		"Status.Update":      func(ctx context.Context) error { return c.Status().Update(ctx, pod) },
		"Status.Patch":       func(ctx context.Context) error { return c.Status().Patch(ctx, pod, patch) },
		"Status.Apply":       func(ctx context.Context) error { return c.Status().Apply(ctx, config, manager) },
		"SubResource.Get":    func(ctx context.Context) error { return c.SubResource("status").Get(ctx, pod, &corev1.Pod{}) },
		"SubResource.Create": func(ctx context.Context) error { return c.SubResource("binding").Create(ctx, pod, &corev1.Binding{}) },
		"CreateOrUpdate": func(ctx context.Context) error {
			return onlyError(controllerutil.CreateOrUpdate(ctx, c, pod, unchanged))
		},
		"CreateOrPatch": func(ctx context.Context) error {
			return onlyError(controllerutil.CreateOrPatch(ctx, c, pod, unchanged))
		},
		"Watch": func(ctx context.Context) error {
			return onlyError(c.(client.WithWatch).Watch(ctx, &corev1.PodList{}))
		},
	}
}

func callsOfKeep(c client.Client) timedCalls {
	_, site := newSite()
	set := keep.Children{FieldOwner: "test", Kinds: []client.ObjectList{&corev1.ConfigMapList{}, &appsv1.DeploymentList{}}, KeepGoing: true}
	children := []client.Object{page("home"), keep.With(page("data"), keep.Retain), &appsv1.Deployment{ObjectMeta: named("web")}}
	const finalizer = "example.com/test"
	cleanUp := func() error { return nil }
	return timedCalls{
		"children.Apply":       func(ctx context.Context) error { return set.Apply(ctx, c, site, children...) },
		"children.ApplyStages": func(ctx context.Context) error { return set.ApplyStages(ctx, c, site, children[:1], children[1:]) },
		"children.Delete":      func(ctx context.Context) error { return set.Delete(ctx, c, site, children...) },
		"SaveStatus":           func(ctx context.Context) error { return keep.SaveStatus(ctx, c, site) },
		"Finalizer":            func(ctx context.Context) error { return onlyError(keep.Finalizer(ctx, c, site, finalizer, cleanUp)) },
		"FinalizerUsing": func(ctx context.Context) error {
			return onlyError(keep.FinalizerUsing(ctx, c, site, finalizer, page("used"), cleanUp))
		},
	}
}

func callsOfCache(c cache.Cache) timedCalls {
	kind, noValues := corev1.SchemeGroupVersion.WithKind("Pod"), func(client.Object) []string { return nil }
	return timedCalls{
		"GetInformer":        func(ctx context.Context) error { return onlyError(c.GetInformer(ctx, &corev1.Pod{})) },
		"GetInformerForKind": func(ctx context.Context) error { return onlyError(c.GetInformerForKind(ctx, kind)) },
		"IndexField":         func(ctx context.Context) error { return c.IndexField(ctx, &corev1.Pod{}, "node", noValues) },
	}
}

func TestEveryCallEndsWithItsContext(t *testing.T) {
	for _, setup := range []string{"cached", "not started", "direct", "namespaced"} {
		t.Run(setup, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer outlastDiscovery()
				remote := newSlowCluster(t, time.Hour)
				if setup != "not started" {
					runCluster(t, remote)
				}
				direct, err := client.NewWithWatch(remote.GetConfig(), client.Options{Scheme: newScheme()})
				must(t, err)
				c := remote.GetClient()
				switch setup {
				case "direct":
					c = direct
				case "namespaced":
					c = client.NewNamespacedClient(client.WithFieldOwner(direct, "test"), "default")
				}
				calls := callsOfClient(t, c)
				maps.Copy(calls, callsOfKeep(c))
				maps.Copy(calls, callsOfCache(remote.GetCache()))

				for name, call := range calls {
					start := time.Now()
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					err := call(ctx)
					cancel()
					_, notStarted := errors.AsType[*cache.ErrCacheNotStarted](err)
					saysWhy := notStarted || errors.Is(err, context.DeadlineExceeded)
					if took := time.Since(start); took != time.Second || !saysWhy {
						t.Errorf("%s, %s: after %v: %v; want a timeout after 1s", setup, name, took, err)
					}
				}
			})
		})
	}
}

// Status reports a timeout, so its write has a limit of its own.
func TestStatusEndsAfterItsOwnLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer outlastDiscovery()
		_, site := newSite()
		c, start := newSlowCluster(t, time.Hour).GetClient(), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		_, err := keep.Status(ctx, c, site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			return reconcile.Result{}, pages.Apply(ctx, c, site, page("home"))
		})

		if took := time.Since(start); err == nil || took != 31*time.Second {
			t.Errorf("after %v: %v, want an error after the 1s of the work and the 30s of the write", took, err)
		}
	})
}

func TestApplyDoesNotWaitForDiscoveryOncePerChild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, site := newSite()
		timeFor := func(children ...client.Object) time.Duration {
			remote, start := newSlowCluster(t, time.Hour), time.Now()
			runCluster(t, remote)
			wantError(t, pages.Apply(t.Context(), remote.GetClient(), site, children...), "deadline exceeded")
			return time.Since(start)
		}
		one, three := timeFor(page("a")), timeFor(page("a"), page("b"), page("c"))
		if three != one {
			t.Errorf("one child takes %v, and three take %v", one, three)
		}
	})
}

func listWithin(t *testing.T, reader client.Reader, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	return reader.List(ctx, &corev1.PodList{})
}

func TestTimeoutOfOneCallerFailsNoOther(t *testing.T) {
	for _, cached := range []bool{true, false} {
		t.Run(fmt.Sprintf("cached=%t", cached), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				remote := newSlowCluster(t, 4*time.Second)
				runCluster(t, remote)
				reader := remote.GetAPIReader()
				if cached {
					reader = remote.GetCache()
				}
				hasty := make(chan error, 1)
				go func() { hasty <- listWithin(t, reader, 3*time.Second) }()
				synctest.Wait()
				patient := listWithin(t, reader, time.Minute)

				expect.ErrorIs(t, "the patient List", patient, nil)
				wantError(t, <-hasty, "deadline exceeded")
			})
		})
	}
}

func TestCacheFinishesADiscoveryThatNoCallerWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		remote := newSlowCluster(t, 4*time.Second)
		runCluster(t, remote)
		wantError(t, listWithin(t, remote.GetCache(), time.Second), "deadline exceeded")
		time.Sleep(time.Minute)
		must(t, listWithin(t, remote.GetCache(), time.Second))
	})
}

func TestInformerIsAddedWithoutAUsableContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()

		for name := range callsOfCache(nil) {
			for _, ctx := range []context.Context{nil, cancelled} {
				err := callsOfCache(newSlowCluster(t, 100*time.Millisecond).GetCache())[name](ctx)
				if err != nil {
					t.Errorf("%s with the context %v: %v", name, ctx, err)
				}
			}
			start := time.Now()
			err := callsOfCache(newSlowCluster(t, time.Hour).GetCache())[name](cancelled)
			if took := time.Since(start); err == nil || took != discoveryLimit {
				t.Errorf("%s on a server that hangs: after %v: %v, want an error after %v", name, took, err, discoveryLimit)
			}
		}
	})
}
