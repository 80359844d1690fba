// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keeptest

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

var SiteKind = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}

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
		copied.Items = append(copied.Items, *Clone(&l.Items[i]))
	}
	return &copied
}

// NewQuietManager returns a manager that neither logs nor serves metrics.
func NewQuietManager(t *testing.T, server *servertest.Server, options manager.Options) manager.Manager {
	options.Logger = logr.Discard().WithName("quiet")
	options.Metrics = metricsserver.Options{BindAddress: "0"}
	mgr, err := manager.New(server.Config(), options)
	Must(t, err)
	return mgr
}

// NewSiteManager returns a manager for a new server that serves Sites.
func NewSiteManager(t *testing.T, defaults config.Controller) manager.Manager {
	scheme := NewScheme()
	scheme.AddKnownTypes(SiteKind.GroupVersion(), &SiteList{})
	metav1.AddToGroupVersion(scheme, SiteKind.GroupVersion())
	server := servertest.New(servertest.Resource{Name: "sites", Kind: SiteKind})
	return NewQuietManager(t, server, manager.Options{Scheme: scheme, Controller: defaults})
}

// SiteOperator runs a controller that reads a Site and passes it to keep.Status.
type SiteOperator struct {
	client.Client // the manager's client, set by start

	DebugPage  *debugpage.Page
	Reconciles atomic.Int32 // since the last call of WantReconciles
	AfterRead  func(*Site)  // optional; may change what a reconcile has read
}

// Start creates the Site "blog", and reconciles all Sites with work until the test ends.
func (o *SiteOperator) Start(t *testing.T, work SiteWork, options ...builder.ForOption) {
	o.DebugPage = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	mgr := NewSiteManager(t, config.Controller{DebugPage: o.DebugPage})
	o.Client = mgr.GetClient()

	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		o.Reconciles.Add(1)
		var site Site
		expect.ErrorIs(t, "get the Site", o.Get(ctx, req.NamespacedName, &site), nil)
		if o.AfterRead != nil {
			o.AfterRead(&site)
		}
		return keep.Status(ctx, o.Client, &site, work)
	})
	Must(t, builder.ControllerManagedBy(mgr).For(&Site{}, options...).TrackReads().Complete(reconciler))

	Must(t, o.Create(t.Context(), SiteNamed("blog")))
	RunUntilTestEnds(t, mgr.Start)
}

// GetBlog reads the Site "blog".
func (o *SiteOperator) GetBlog(t *testing.T) *Site {
	site := SiteNamed("blog")
	Reload(t, o, site)
	return site
}

// WantReconciles lets period pass, and checks the number of reconciles since the previous check.
func (o *SiteOperator) WantReconciles(t *testing.T, want int32, period time.Duration) {
	t.Helper()
	time.Sleep(period)
	synctest.Wait()
	expect.Equal(t, fmt.Sprint("reconciles within ", period), o.Reconciles.Swap(0), want)
}
