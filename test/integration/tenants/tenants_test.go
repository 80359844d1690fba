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
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/metrics"
	"github.com/wherry-dev/wherry/test/envtest"
)

type queue = workqueue.TypedRateLimitingInterface[ctrl.Request]

func request(tenant, name string) ctrl.Request {
	return ctrl.Request{NamespacedName: client.ObjectKey{Namespace: tenant, Name: name}}
}

// backups is the operator. It has one worker.
type backups struct {
	ctrl.Manager
	queue     queue
	monitored sync.Map // whether the last reconcile of a tenant found its Monitor
}

func (o *backups) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	if req.Namespace == "flood" {
		time.Sleep(5 * time.Millisecond) // its keys take longer than the test waits
	}
	var b Backup
	if err := o.GetClient().Get(ctx, req.NamespacedName, &b); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if strings.HasPrefix(req.Namespace, "guest") {
		return ctrl.Result{}, errors.New("guests leave while they are retried")
	}
	o.monitored.Store(req.Namespace, o.GetCache().Get(ctx, req.NamespacedName, object("Monitor", "")) == nil)
	b.Scheduled = b.Every
	return ctrl.Result{}, o.GetClient().Update(ctx, &b)
}

func (c *cluster) startOperator() *backups {
	ctrl.SetLogger(logr.Discard())
	options := ctrl.Options{Scheme: c.admin.Scheme(), Cache: cache.Options{
		NamespaceSelector: labels.SelectorFromSet(labels.Set{"managed": "yes"}), SkipForbiddenNamespaces: true,
	}}
	options.Metrics.BindAddress = "0"
	mgr, err := ctrl.NewManager(c.asOperator, options)
	c.must(err)
	o, started, ended := &backups{Manager: mgr}, make(chan queue, 1), make(chan error, 1)
	c.must(ctrl.NewControllerManagedBy(mgr).For(&Backup{}).
		Watches(object("Monitor", ""), &handler.EnqueueRequestForObject{}, builder.Optional).
		WatchesRawSource(source.Func(func(_ context.Context, q queue) error { started <- q; return nil })).
		WithOptions(controller.Options{FairBy: controller.ByNamespace}).Complete(o))
	go func() { ended <- mgr.Start(c.Context()) }()
	c.Cleanup(func() { c.must(<-ended) })
	c.await("has started", func(string) bool { return len(started) > 0 }, "the operator")
	o.queue = <-started
	return o
}

// addTenants adds namespaces with role bindings.
func (c *cluster) addTenants(prefix string, count int) (names []string) {
	for n := range count {
		names = append(names, fmt.Sprint(prefix, "-", n))
		c.label(names[n], "no")
		c.bind(names[n])
	}
	for _, name := range names {
		c.label(name, "yes")
	}
	return names
}

func (c *cluster) inMetrics(text string) bool {
	families, err := metrics.Registry.Gather()
	c.must(err)
	return strings.Contains(fmt.Sprint(families), text)
}

func TestFiftyTenants(t *testing.T) {
	c := startCluster(t)
	good := c.addTenants("good", 47)
	for _, name := range []string{"broken", "unbound", "flood"} {
		c.label(name, "yes")
	}
	c.bind("broken")
	c.bind("flood")
	c.backUp("1d", "broken")
	c.backUp("1h", append(good, "unbound")...)
	o := c.startOperator()
	c.await("has converged", c.converged, good...)
	c.await("is named in the metrics", c.inMetrics, "broken", "unbound")

	for n := range 100_000 {
		o.queue.Add(request("flood", fmt.Sprint(n)))
	}
	goroutines := runtime.NumGoroutine()
	for round := range 4 {
		c.backUp(fmt.Sprint(round+2, "h"), good...)
		c.hostGuests(o, fmt.Sprint("guest-", round))
		c.await("has converged in the flood", c.converged, good...)
	}
	c.await("are gone", func(string) bool { return runtime.NumGoroutine() <= goroutines+20 }, "the guests' goroutines") // connections vary
	var cached BackupList
	c.must(o.GetCache().List(t.Context(), &cached, client.SkipUnreadable))
	if len(cached.Items) != len(good) || c.inMetrics("guest") {
		t.Errorf("%d objects are cached, want %d; guests in the metrics: %t", len(cached.Items), len(good), c.inMetrics("guest"))
	}
	c.backUp("24h", "broken")
	c.await("has recovered", c.converged, "broken")

	c.must(manager.StallCheck(o, time.Minute)(&http.Request{}))
	c.await("counts as a stall", func(string) bool { return manager.StallCheck(o, time.Millisecond)(&http.Request{}) != nil }, "a slow reconcile")
}

// hostGuests lets 50 namespaces come and go.
func (c *cluster) hostGuests(o *backups, prefix string) {
	guests := c.addTenants(prefix, 50)
	c.await("is cached", func(name string) bool {
		return o.GetCache().List(c.Context(), &BackupList{}, client.InNamespace(name)) == nil
	}, guests...)
	c.backUp("1h", guests...)
	c.await("is retried", func(name string) bool { return o.queue.NumRequeues(request(name, "main")) > 0 }, guests...)
	for _, name := range guests {
		c.label(name, "no")
	}
	c.await("is forgotten", func(name string) bool { return o.queue.NumRequeues(request(name, "main")) == 0 }, guests...)
}

func TestOptionalKind(t *testing.T) {
	c := startCluster(t)
	tenant := c.addTenants("good", 1)[0]
	c.backUp("1h", tenant)
	o := c.startOperator()
	c.await("has converged", c.converged, tenant)
	for range 2 {
		_, err := envtest.InstallCRDs(c.asAdmin, definition("Monitor", "monitors"))
		c.must(err)
		c.create(object("Monitor", tenant))
		c.await("has its monitor", func(name string) bool { return o.monitored.CompareAndDelete(name, true) }, tenant)
		c.must(envtest.UninstallCRDs(c.asAdmin, definition("Monitor", "monitors")))
		c.await("has lost its monitor", func(name string) bool { return o.monitored.CompareAndDelete(name, false) }, tenant)
		c.await("is unknown", func(kind string) bool {
			return meta.IsNoMatchError(o.GetCache().Get(t.Context(), request(tenant, "main").NamespacedName, object(kind, "")))
		}, "Monitor")
	}
}
