// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/config"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// This file runs real managers and controllers against an API server in memory. Use its helpers in
// a synctest bubble.

var siteKind = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}

// SiteList is the list type that a cache needs to watch Sites.
type SiteList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Site `json:"items"`
}

func (l *SiteList) DeepCopyObject() runtime.Object {
	copied := *l
	copied.Items = nil
	for i := range l.Items {
		copied.Items = append(copied.Items, *clone(&l.Items[i]))
	}
	return &copied
}

// newQuietManager returns a manager that neither logs nor serves metrics.
func newQuietManager(t *testing.T, server *servertest.Server, options manager.Options) manager.Manager {
	options.Logger = logr.Discard().WithName("quiet")
	options.Metrics = metricsserver.Options{BindAddress: "0"}
	mgr, err := manager.New(server.Config(), options)
	must(t, err)
	return mgr
}

// newSiteManager returns a manager for a new server that serves Sites.
func newSiteManager(t *testing.T, defaults config.Controller) manager.Manager {
	scheme := newScheme()
	scheme.AddKnownTypes(siteKind.GroupVersion(), &SiteList{})
	metav1.AddToGroupVersion(scheme, siteKind.GroupVersion())
	server := servertest.New(servertest.Resource{Name: "sites", Kind: siteKind})
	return newQuietManager(t, server, manager.Options{Scheme: scheme, Controller: defaults})
}

// siteOperator runs a controller that reads a Site and passes it to keep.Status.
type siteOperator struct {
	client.Client // the manager's client, set by start

	debugPage  *debugpage.Page
	reconciles atomic.Int32 // since the last call of wantReconciles
	afterRead  func(*Site)  // optional; may change what a reconcile has read
}

// start creates the Site "blog", and reconciles all Sites with work until the test ends.
func (o *siteOperator) start(t *testing.T, work siteWork, options ...builder.ForOption) {
	o.debugPage = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	mgr := newSiteManager(t, config.Controller{DebugPage: o.debugPage})
	o.Client = mgr.GetClient()

	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		o.reconciles.Add(1)
		var site Site
		expect.ErrorIs(t, "get the Site", o.Get(ctx, req.NamespacedName, &site), nil)
		if o.afterRead != nil {
			o.afterRead(&site)
		}
		return keep.Status(ctx, o.Client, &site, work)
	})
	must(t, builder.ControllerManagedBy(mgr).For(&Site{}, options...).TrackReads().Complete(reconciler))

	must(t, o.Create(t.Context(), siteNamed("blog")))
	runUntilTestEnds(t, mgr.Start)
}

// getBlog reads the Site "blog".
func (o *siteOperator) getBlog(t *testing.T) *Site {
	site := siteNamed("blog")
	reload(t, o, site)
	return site
}

// wantReconciles lets period pass, and checks the number of reconciles since the previous check.
func (o *siteOperator) wantReconciles(t *testing.T, want int32, period time.Duration) {
	t.Helper()
	time.Sleep(period)
	synctest.Wait()
	expect.Equal(t, fmt.Sprint("reconciles within ", period), o.reconciles.Swap(0), want)
}
