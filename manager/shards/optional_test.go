// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

// monitors is a custom resource whose CRD the test installs and removes.
var monitors = servertest.Resource{
	Name: "monitors",
	Kind: schema.GroupVersionKind{Group: "optional.example.com", Version: "v1", Kind: "Monitor"},
}

// The results of readMonitors that the test expects.
const kindIsMissing, oneMonitor = "no such kind", "found 1"

// A controller with an optional watch runs while the CRD is missing. It notices each installation
// and removal, and so do reads through the program's manager.
func TestOptionalKind(t *testing.T) {
	runOnFakeClock(t, "unsharded", func(t *testing.T) { testOptionalKind(t, unsharded) })
	runOnFakeClock(t, "two shards", func(t *testing.T) { testOptionalKind(t, 2) })
}

func testOptionalKind(t *testing.T, shardCount int) {
	cluster := newWorld(t, 1) // a fake cluster with one ConfigMap, 0-team/object
	var reconcilerRead atomic.Value
	withDiscovery := func(o *manager.Options, _ *shards.Options) {
		o.MapperProvider = nil
		o.Cache.DefaultWatchErrorHandler = func(_ context.Context, _ *toolscache.Reflector, err error) {
			t.Errorf("unexpected watch error: %v", err)
		}
	}
	replica := cluster.start("one", shardCount, withDiscovery, withMonitorController(t, &reconcilerRead))
	defer cluster.end(replica)

	managerRead := func() string { return readMonitors(t.Context(), replica.GetCache()) }
	wantReadsAfter := func(wait time.Duration, want string) {
		t.Helper()
		time.Sleep(wait)
		expect.Equal[any](t, "read in the reconciler", reconcilerRead.Swap("no new reconcile"), want)
		expect.Equal(t, "read through the manager", managerRead(), want)
		staller := replica.Manager.(interface{ Stalled(time.Duration) error })
		expect.ErrorIs(t, "Stalled", staller.Stalled(time.Minute), nil)
	}
	wantReadsAfter(3*time.Minute, kindIsMissing)

	installations := []struct{ streamingLists bool }{
		{streamingLists: true},
		{streamingLists: true}, // the same again, after a removal
		{streamingLists: false},
	}
	if testing.Short() {
		installations = installations[:1]
	}
	for _, installation := range installations {
		if !installation.streamingLists {
			cluster.server.RefuseInitialEvents()
		}
		cluster.server.Install(monitors)
		cluster.server.Put(newMonitor())
		expect.Equal(t, "read right after the installation", managerRead(), oneMonitor)
		wantReadsAfter(65*time.Second, oneMonitor)

		// By now the kind is cached. With shards, the program's manager still asks the server.
		cluster.server.Forget()
		managerRead()
		if shardCount == unsharded {
			expect.Equal(t, "requests for a cached read", cluster.server.Count("LIST monitors"), 0)
		}

		cluster.server.Hold("monitors") // the watch misses the deletion of the Monitor
		cluster.server.Uninstall("monitors")
		wantReadsAfter(3*time.Minute, kindIsMissing)
		cluster.server.Release("monitors")
	}
}

// withMonitorController adds a controller with an optional watch of Monitors, and an index that
// matches all of them. Each reconcile stores the result of readMonitors in lastRead.
func withMonitorController(t *testing.T, lastRead *atomic.Value) replicaOption {
	return withSetup(func(m manager.Manager) error {
		err := ctrl.NewControllerManagedBy(m).
			For(&corev1.ConfigMap{}).
			Watches(newMonitor(), &handler.EnqueueRequestForObject{}, builder.Optional).
			Complete(reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
				lastRead.Store(readMonitors(ctx, m.GetCache()))
				return ctrl.Result{}, nil
			}))
		constantValue := func(client.Object) []string { return []string{"x"} }
		return errors.Join(err, m.GetFieldIndexer().IndexField(t.Context(), newMonitor(), "all", constantValue))
	})
}

// readMonitors lists Monitors by the index, and describes the result. It returns kindIsMissing only
// if a Get agrees.
func readMonitors(ctx context.Context, reader client.Reader) string {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(monitors.Kind.GroupVersion().WithKind("MonitorList"))
	listErr := reader.List(ctx, list, client.InNamespace("0-team"), client.MatchingFields{"all": "x"})
	if listErr == nil {
		return fmt.Sprintf("found %d", len(list.Items))
	}

	getErr := reader.Get(ctx, client.ObjectKeyFromObject(newMonitor()), newMonitor())
	if meta.IsNoMatchError(listErr) && meta.IsNoMatchError(getErr) {
		return kindIsMissing
	}
	return fmt.Sprintf("List: %v, Get: %v", listErr, getErr)
}

func newMonitor() *unstructured.Unstructured {
	monitor := &unstructured.Unstructured{}
	monitor.SetGroupVersionKind(monitors.Kind)
	monitor.SetNamespace("0-team")
	monitor.SetName("object")
	return monitor
}
