// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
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
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// withoutV1 is a patch after which the CRD of Monitor serves only v2.
const withoutV1 = `{"spec": {"versions": [
	{"name": "v1", "served": false, "storage": true,
		"schema": {"openAPIV3Schema": {"type": "object"}}},
	{"name": "v2", "served": true, "storage": false,
		"schema": {"openAPIV3Schema": {"type": "object"}}}]}}`

// Objects still exist when their API version is no longer served. If one controller reads them with
// TrackReads, another one that watches them must get no delete event, and the cache must keep them.
func TestUnservedVersionDeletesNothing(t *testing.T) {
	t.Parallel()
	for name, cached := range map[string]bool{"cached": true, "live": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			crd, monitor := f.newMonitorCRD(), f.newMonitor()
			f.must(live.Create(t.Context(), crd))
			harness.EventuallyWithin(t, timeout, "the Monitor is created", func() error {
				return live.Create(t.Context(), monitor.DeepCopy())
			})

			w := &monitorWatchers{monitor: monitor}
			f.startOperator(ctrl.Options{
				Client: client.Options{Cache: &client.CacheOptions{Unstructured: cached}},
				Cache:  cache.Options{DefaultWatchErrorHandler: w.watchFailed},
			}, w.setUp)
			harness.Within(t, timeout, "both controllers have seen the Monitor", func() bool {
				return w.read.Load() && w.created.Load()
			})

			f.patch(crd, withoutV1)
			harness.Within(t, timeout, "the cache has noticed that v1 is gone", func() bool {
				return w.reported.Load() || w.deleted.Load()
			})

			if w.deleted.Load() {
				t.Fatal("the plain watch got a delete event")
			}
			err := w.cache.Get(t.Context(), client.ObjectKeyFromObject(monitor), monitor.DeepCopy())
			expect.ErrorIs(t, "Get from the cache", err, nil)
		})
	}
}

// monitorWatchers notes what the two controllers see.
type monitorWatchers struct {
	monitor *unstructured.Unstructured
	cache   client.Reader

	read             atomic.Bool // the controller with TrackReads has read the Monitor
	created, deleted atomic.Bool // the plain watch got such an event
	reported         atomic.Bool // a watch has failed with NotFound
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

	recordEvents := predicate.Funcs{
		CreateFunc: func(event.CreateEvent) bool { w.created.Store(true); return false },
		DeleteFunc: func(event.DeleteEvent) bool { w.deleted.Store(true); return false },
	}
	doNothing := func(context.Context, ctrl.Request) (ctrl.Result, error) { return ctrl.Result{}, nil }
	return ctrl.NewControllerManagedBy(mgr).
		For(w.monitor.DeepCopy()).
		WithEventFilter(recordEvents).
		Complete(reconcile.Func(doNothing))
}
