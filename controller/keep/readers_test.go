// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// siteWriter is a reconcile of one Site that changes its status.
type siteWriter struct {
	t    *testing.T
	ctx  context.Context
	c    client.Client
	site *Site
}

func (w siteWriter) change() { w.site.Status.Available = 1 }
func (w siteWriter) save() {
	expect.ErrorIs(w.t, "SaveStatus", keep.SaveStatus(w.ctx, w.c, w.site), nil)
}

func (w siteWriter) status(steps ...func()) {
	_, err := keep.Status(w.ctx, w.c, w.site, func(context.Context, *Site) (reconcile.Result, error) {
		for _, step := range steps {
			step()
		}
		return reconcile.Result{}, nil
	})
	expect.ErrorIs(w.t, "Status", err, nil)
}

func TestChangedFieldWakesItsReadersAtOnce(t *testing.T) {
	for name, write := range map[string]func(siteWriter){
		"saved before Status":            func(w siteWriter) { w.change(); w.save(); w.status() },
		"saved in Status":                func(w siteWriter) { w.status(w.change, w.save) },
		"saved after Status":             func(w siteWriter) { w.status(); w.change(); w.save() },
		"set before Status, saved in it": func(w siteWriter) { w.change(); w.status(w.save) },
		"the first of two calls":         func(w siteWriter) { w.status(w.change); w.status() },
		"the second of two calls":        func(w siteWriter) { w.status(); w.status(w.change) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var seen atomic.Int32
				c := startWriterAndReader(t, write, &seen)
				time.Sleep(time.Second)
				blog := &Site{}
				must(t, c.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "blog"}, blog))
				blog.Labels = map[string]string{"write": "now"}
				must(t, c.Update(t.Context(), blog))
				time.Sleep(5 * time.Second)
				if seen.Load() != 1 {
					t.Error("the reader has not seen the changed field")
				}
			})
		})
	}
}

// startWriterAndReader runs a controller for two Sites. "blog" calls write once it has a label, and "shop" reads the status of "blog".
func startWriterAndReader(t *testing.T, write func(siteWriter), seen *atomic.Int32) client.Client {
	kind, scheme := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}, newScheme()
	scheme.AddKnownTypes(kind.GroupVersion(), &SiteList{})
	metav1.AddToGroupVersion(scheme, kind.GroupVersion())
	mgr, err := manager.New(servertest.New(servertest.Resource{Name: "sites", Kind: kind}).Config(), manager.Options{
		Scheme: scheme, Logger: logr.Discard().WithName("quiet"), Metrics: metricsserver.Options{BindAddress: "0"},
	})
	must(t, err)
	c := mgr.GetClient()
	twoWorkers := controller.Options{MaxConcurrentReconciles: 2}
	must(t, builder.ControllerManagedBy(mgr).For(&Site{}, builder.IgnoreOwnStatus).TrackReads().WithOptions(twoWorkers).
		Complete(reconcile.Func(
			func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				w := siteWriter{t, ctx, c, &Site{}}
				expect.ErrorIs(t, "get the Site", c.Get(ctx, client.ObjectKey{Namespace: "default", Name: "blog"}, w.site), nil)
				switch {
				case req.Name == "shop":
					seen.Store(int32(w.site.Status.Available))
				case w.site.Labels == nil:
					w.status()
				default:
					time.Sleep(time.Second) // the label wakes the reader too, which must have ended before the write
					write(w)
				}
				return reconcile.Result{}, nil
			})))
	must(t, errors.Join(c.Create(t.Context(), &Site{ObjectMeta: named("blog")}), c.Create(t.Context(), &Site{ObjectMeta: named("shop")})))
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
	return c
}
