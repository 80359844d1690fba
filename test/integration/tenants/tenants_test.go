// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tenants_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/util/workqueue"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/metrics"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

type queue = workqueue.TypedRateLimitingInterface[ctrl.Request]

func request(tenant, name string) ctrl.Request {
	return ctrl.Request{NamespacedName: client.ObjectKey{Namespace: tenant, Name: name}}
}

// backupOperator reconciles Backups with a single worker, which all tenants have to share.
type backupOperator struct {
	ctrl.Manager
	queue     queue
	monitored sync.Map // whether the last reconcile of a tenant found its Monitor
}

// Reconcile copies Every to Scheduled. It is slow for the tenant "flood", and fails for guests.
func (o *backupOperator) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	if req.Namespace == "flood" {
		time.Sleep(5 * time.Millisecond) // 100,000 of these take longer than any wait in the test
	}
	var b Backup
	if err := o.GetClient().Get(ctx, req.NamespacedName, &b); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if strings.HasPrefix(req.Namespace, "guest") {
		return ctrl.Result{}, errors.New("guests leave while they are retried")
	}

	monitorErr := o.GetCache().Get(ctx, req.NamespacedName, newObject("Monitor", ""))
	o.monitored.Store(req.Namespace, monitorErr == nil)

	b.Scheduled = b.Every
	return ctrl.Result{}, o.GetClient().Update(ctx, &b)
}

// startOperator runs the operator until the test ends. It also watches Monitors, an optional kind.
func (c *cluster) startOperator() *backupOperator {
	ctrl.SetLogger(logr.Discard())
	options := ctrl.Options{Scheme: c.admin.Scheme(), Cache: cache.Options{
		NamespaceSelector:       labels.SelectorFromSet(labels.Set{"managed": "yes"}),
		SkipForbiddenNamespaces: true,
	}}
	options.Metrics.BindAddress = "0"
	mgr, err := ctrl.NewManager(c.asOperator, options)
	harness.Must(c, err)

	// This source only hands the controller's queue to the test.
	started := make(chan queue, 1)
	captureQueue := source.Func(func(_ context.Context, q queue) error {
		started <- q
		return nil
	})
	operator := &backupOperator{Manager: mgr}
	err = ctrl.NewControllerManagedBy(mgr).
		For(&Backup{}).
		Watches(newObject("Monitor", ""), &handler.EnqueueRequestForObject{}, builder.Optional).
		WatchesRawSource(captureQueue).
		WithOptions(controller.Options{FairBy: controller.ByNamespace}).
		Complete(operator)
	harness.Must(c, err)

	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(c.Context()) }()
	c.Cleanup(func() { harness.Must(c, <-ended) })
	harness.Within(c, timeout, "the operator has started", func() bool { return len(started) > 0 })
	operator.queue = <-started
	return operator
}

// addTenants creates managed namespaces. Each has its RoleBinding before the operator sees it.
func (c *cluster) addTenants(prefix string, count int) (names []string) {
	for n := range count {
		names = append(names, fmt.Sprint(prefix, "-", n))
		c.setManagedLabel(names[n], "no")
		c.grantAccess(names[n])
	}
	for _, name := range names {
		c.setManagedLabel(name, "yes")
	}
	return names
}

// inMetrics reports whether text appears anywhere in the metrics, such as in a label.
func (c *cluster) inMetrics(text string) bool {
	families, err := metrics.Registry.Gather()
	harness.Must(c, err)
	return strings.Contains(fmt.Sprint(families), text)
}

// Three troublesome tenants must not affect 47 good ones:
//
//   - "broken" has a Backup that cannot be decoded.
//   - "unbound" gives the operator no permissions.
//   - "flood" fills the queue with slow requests.
//
// Meanwhile, short-lived guest tenants come and go, and must leave nothing behind.
func TestFiftyTenants(t *testing.T) {
	c := startCluster(t)
	good := c.addTenants("good", 47)
	for _, name := range []string{"broken", "unbound", "flood"} {
		c.setManagedLabel(name, "yes")
	}
	c.grantAccess("broken")
	c.grantAccess("flood")
	c.applyBackups("1d", "broken") // Go's durations have no days
	c.applyBackups("1h", good...)
	c.applyBackups("1h", "unbound")

	operator := c.startOperator()
	c.awaitReconciled(good...)
	c.awaitEach([]string{"broken", "unbound"}, "is named in the metrics", c.inMetrics)

	// The good tenants get their turn during the flood.
	for n := range 100_000 {
		operator.queue.Add(request("flood", fmt.Sprint(n)))
	}
	maxGoroutines := runtime.NumGoroutine() + 20 // the number of connections varies
	for round, every := range []string{"2h", "3h", "4h", "5h"} {
		c.applyBackups(every, good...)
		c.addAndRemoveGuests(operator, fmt.Sprint("guest-", round))
		c.awaitReconciled(good...)
	}

	// The guests have left no goroutines, cached objects or metrics.
	harness.Within(t, timeout, "the guests' goroutines are gone", func() bool {
		return runtime.NumGoroutine() <= maxGoroutines
	})
	var cached BackupList
	harness.Must(t, operator.GetCache().List(t.Context(), &cached, client.SkipUnreadable))
	expect.Equal(t, "cached Backups", len(cached.Items), len(good))
	expect.Equal(t, "a guest is in the metrics", c.inMetrics("guest"), false)

	// The broken tenant recovers once its Backup is valid.
	c.applyBackups("24h", "broken")
	c.awaitReconciled("broken")

	// A long queue is no stall. Only a reconcile that exceeds the limit is one.
	lenientCheck := manager.StallCheck(operator, time.Minute)
	harness.Must(t, lenientCheck(&http.Request{}))
	harness.Within(t, timeout, "a slow reconcile counts as a stall", func() bool {
		strictCheck := manager.StallCheck(operator, time.Millisecond)
		return strictCheck(&http.Request{}) != nil
	})
}

// addAndRemoveGuests adds 50 tenants, and removes them while their reconciles are being retried.
// The queue must then forget those retries.
func (c *cluster) addAndRemoveGuests(operator *backupOperator, prefix string) {
	retries := func(guest string) int { return operator.queue.NumRequeues(request(guest, "main")) }

	guests := c.addTenants(prefix, 50)
	c.awaitEach(guests, "is cached", func(guest string) bool {
		return operator.GetCache().List(c.Context(), &BackupList{}, client.InNamespace(guest)) == nil
	})
	c.applyBackups("1h", guests...)
	c.awaitEach(guests, "is retried", func(guest string) bool { return retries(guest) > 0 })

	for _, guest := range guests {
		c.setManagedLabel(guest, "no")
	}
	c.awaitEach(guests, "is forgotten", func(guest string) bool { return retries(guest) == 0 })
}

// The operator starts without the CRD of an optional kind. Its watch begins whenever that CRD is
// installed, and ends when it is removed.
func TestOptionalKind(t *testing.T) {
	c := startCluster(t)
	tenant := c.addTenants("good", 1)[0]
	c.applyBackups("1h", tenant)
	operator := c.startOperator()
	c.awaitReconciled(tenant)

	for range 2 {
		_, err := envtest.InstallCRDs(c.asAdmin, crdOptions("Monitor", "monitors"))
		harness.Must(t, err)
		c.create(newObject("Monitor", tenant))
		harness.Within(t, timeout, "a reconcile finds the Monitor", func() bool {
			return operator.monitored.CompareAndDelete(tenant, true)
		})

		harness.Must(t, envtest.UninstallCRDs(c.asAdmin, crdOptions("Monitor", "monitors")))
		harness.Within(t, timeout, "a reconcile misses the Monitor", func() bool {
			return operator.monitored.CompareAndDelete(tenant, false)
		})
		harness.Within(t, timeout, "the cache no longer knows the kind", func() bool {
			monitor := newObject("Monitor", tenant)
			err := operator.GetCache().Get(t.Context(), client.ObjectKeyFromObject(monitor), monitor)
			return meta.IsNoMatchError(err)
		})
	}
}
