// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	toolscache "k8s.io/client-go/tools/cache"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// withoutV1 is a patch after which monitorCRD serves only v2.
const withoutV1 = `{"spec": {"versions": [
	{"name": "v1", "served": false, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}},
	{"name": "v2", "served": true, "storage": false, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}`

// One controller reads Monitors with TrackReads, and another one reconciles them. They still exist when their version is not served.
func TestUnservedVersionDeletesNothing(t *testing.T) {
	t.Parallel()
	for name, cached := range map[string]bool{"cached": true, "live": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			group := f.ns + ".example.com"
			crd := f.parse(monitorCRD, group)
			f.must(live.Create(t.Context(), crd))
			monitor := f.parse(`{apiVersion: %s/v1, kind: Monitor, metadata: {name: a}}`, group)
			monitor.SetNamespace(f.ns)
			f.eventually(func() string { return fmt.Sprint(live.Create(t.Context(), monitor.DeepCopy())) }, "<nil>")

			w := &monitorWatchers{monitor: monitor}
			f.operate(ctrl.Options{
				Client: client.Options{Cache: &client.CacheOptions{Unstructured: cached}},
				Cache:  cache.Options{DefaultWatchErrorHandler: w.watchFailed},
			}, w.setUp)
			f.eventually(func() string { return fmt.Sprint(w.read.Load(), w.created.Load()) }, "true true")

			f.patch(crd, withoutV1)
			f.eventually(func() string { return fmt.Sprint(w.reported.Load() || w.deleted.Load()) }, "true")
			if w.deleted.Load() {
				t.Fatal("the plain watch got a delete event")
			}
			if err := w.cache.Get(t.Context(), client.ObjectKeyFromObject(monitor), monitor.DeepCopy()); err != nil {
				t.Errorf("the cache has lost the object: %v", err)
			}
		})
	}
}

// monitorWatchers notes what the two controllers see.
type monitorWatchers struct {
	monitor                          *unstructured.Unstructured
	cache                            client.Reader
	read, created, deleted, reported atomic.Bool
}

func (w *monitorWatchers) watchFailed(_ context.Context, _ *toolscache.Reflector, err error) {
	if apierrors.IsNotFound(err) {
		w.reported.Store(true)
	}
}

func (w *monitorWatchers) setUp(mgr ctrl.Manager) error {
	w.cache = mgr.GetCache()
	err := ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(reconcile.Func(
		func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
			if mgr.GetClient().Get(ctx, client.ObjectKeyFromObject(w.monitor), w.monitor.DeepCopy()) == nil {
				w.read.Store(true)
			}
			return ctrl.Result{}, nil
		}))
	if err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(mgr).For(w.monitor.DeepCopy()).WithEventFilter(predicate.Funcs{
		CreateFunc: func(event.CreateEvent) bool { w.created.Store(true); return false },
		DeleteFunc: func(event.DeleteEvent) bool { w.deleted.Store(true); return false },
	}).Complete(reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) { return ctrl.Result{}, nil }))
}
