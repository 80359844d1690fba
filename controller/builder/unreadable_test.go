// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/config"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// indexFixture has a manager whose cache holds the Pod a/good, the unreadable Pod b/bad, and the
// ConfigMap a/settings. The index "uses" has the same value for all Pods.
type indexFixture struct {
	manager.Manager

	mu      sync.Mutex
	results map[string]string // of each caller's List
	log     strings.Builder
}

func newIndexFixture(t *testing.T) *indexFixture {
	t.Helper()
	server := servertest.New()
	server.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "good"}})
	server.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "b", Name: "bad"}})
	server.Put(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "settings"}})
	rejectBad := func(obj any) (any, error) {
		if obj.(client.Object).GetName() == "bad" {
			return nil, errors.New("broken")
		}
		return obj, nil
	}

	f := &indexFixture{results: map[string]string{}}
	var err error
	f.Manager, err = manager.New(server.Config(), manager.Options{
		Cache:      cache.Options{DefaultTransform: rejectBad},
		Controller: config.Controller{SkipNameValidation: new(true)},
		Logger:     funcr.New(f.addToLog, funcr.Options{}),
		Metrics:    metricsserver.Options{BindAddress: "0"},
	})
	expect.ErrorIs(t, "New", err, nil)
	uses := func(client.Object) []string { return []string{"settings"} }
	expect.ErrorIs(t, "IndexField", f.GetFieldIndexer().IndexField(t.Context(), &corev1.Pod{}, "uses", uses), nil)
	return f
}

func (f *indexFixture) addToLog(_, line string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fmt.Fprintln(&f.log, line)
}

// list lists the Pods by the index, and records the result under the name of the caller.
func (f *indexFixture) list(ctx context.Context, caller string, opts ...client.ListOption) {
	var pods corev1.PodList
	err := f.GetClient().List(ctx, &pods, append(opts, client.MatchingFields{"uses": "settings"})...)
	result := fmt.Sprintf("%d found, error %v", len(pods.Items), err)
	if unreadable, ok := errors.AsType[*cache.ErrUnreadable](err); ok {
		result = "fails at " + unreadable.Key.String()
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.results[caller] = result
}

// A reconciler may delete what nobody seems to use, so its List must not omit an unreadable user. A
// map function cannot retry, so it gets the readable ones. If it hides that it is one by using its
// own context, the log says why its List fails.
func TestListByIndexWithAnUnreadableObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newIndexFixture(t)
		mapFunc := func(ctx context.Context, _ client.Object) []reconcile.Request {
			f.list(ctx, "map function")
			f.list(ctx, "map function, in the namespace", client.InNamespace("b"))
			f.list(t.Context(), "own context")
			f.list(t.Context(), "own context, skipping", client.SkipUnreadable)
			return []reconcile.Request{{}}
		}
		reconciler := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			f.list(ctx, "reconciler")
			return reconcile.Result{}, nil
		})
		err := builder.ControllerManagedBy(f.Manager).Named("users").
			Watches(&corev1.ConfigMap{}, handler.EnqueueRequestsFromMapFunc(mapFunc)).Complete(reconciler)
		expect.ErrorIs(t, "Complete", err, nil)

		ctx, stop := context.WithTimeout(t.Context(), 10*time.Second)
		defer stop()
		expect.ErrorIs(t, "Start", f.Start(ctx), nil)

		expect.Equal(t, "results", f.results, map[string]string{
			"reconciler":                     "fails at b/bad",
			"map function":                   "1 found, error <nil>",
			"map function, in the namespace": "fails at b/bad",
			"own context":                    "fails at b/bad",
			"own context, skipping":          "1 found, error <nil>",
		})
		const advice = "a map function must pass its ctx to List"
		expect.Equal(t, "lines with advice", strings.Count(f.log.String(), advice), 1)
	})
}

// A source of the program's own passes its context to a map function, which must keep its events.
func TestListByIndexInTheHandlerOfACustomSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newIndexFixture(t)
		mapper := handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) []reconcile.Request {
			f.list(ctx, "map function")
			return []reconcile.Request{{}}
		})
		custom := source.Func(func(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
			mapper.Generic(ctx, event.GenericEvent{Object: &corev1.ConfigMap{}}, queue)
			return nil
		})
		reconciler := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			f.list(ctx, "reconciler")
			return reconcile.Result{}, nil
		})
		err := builder.ControllerManagedBy(f.Manager).Named("users").WatchesRawSource(custom).Complete(reconciler)
		expect.ErrorIs(t, "Complete", err, nil)

		ctx, stop := context.WithTimeout(t.Context(), 10*time.Second)
		defer stop()
		expect.ErrorIs(t, "Start", f.Start(ctx), nil)

		expect.Equal(t, "results", f.results, map[string]string{
			"map function": "1 found, error <nil>",
			"reconciler":   "fails at b/bad",
		})
	})
}
