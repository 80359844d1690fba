// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/config"
	"github.com/wherry-dev/wherry/manager/debugpage"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

type SiteList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Site `json:"items"`
}

func (l *SiteList) DeepCopyObject() runtime.Object {
	c := *l
	c.Items = nil
	for i := range l.Items {
		c.Items = append(c.Items, *l.Items[i].DeepCopyObject().(*Site))
	}
	return &c
}

// operator runs a controller for the Site "blog", on a server in memory.
type operator struct {
	client.Client
	page *debugpage.Page
	runs atomic.Int32
	read func(*Site) // may change what a reconcile has read
}

type siteWork func(ctx context.Context, site *Site) (reconcile.Result, error)

// start runs until the test ends. It must be called in a synctest bubble.
func (o *operator) start(t *testing.T, work siteWork, options ...builder.ForOption) {
	kind, scheme := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}, newScheme()
	scheme.AddKnownTypes(kind.GroupVersion(), &SiteList{})
	metav1.AddToGroupVersion(scheme, kind.GroupVersion())
	server := servertest.New(servertest.Resource{Name: "sites", Kind: kind})
	o.page = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	mgr, err := manager.New(server.Config(), manager.Options{
		Scheme: scheme, Logger: logr.Discard().WithName("quiet"), Metrics: metricsserver.Options{BindAddress: "0"},
		Controller: config.Controller{DebugPage: o.page},
	})
	must(t, err)
	o.Client = mgr.GetClient()
	must(t, builder.ControllerManagedBy(mgr).For(&Site{}, options...).TrackReads().Complete(reconcile.Func(
		func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			o.runs.Add(1)
			var site Site
			expect.ErrorIs(t, "get the Site", o.Get(ctx, req.NamespacedName, &site), nil)
			if o.read != nil {
				o.read(&site)
			}
			return keep.Status(ctx, o.Client, &site, work)
		})))
	must(t, o.Create(t.Context(), &Site{ObjectMeta: named("blog")}))
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
}

func (o *operator) site(t *testing.T) *Site {
	site := &Site{}
	must(t, o.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "blog"}, site))
	return site
}

func (o *operator) wantRuns(t *testing.T, after time.Duration, want int32) {
	t.Helper()
	time.Sleep(after)
	synctest.Wait()
	if got := o.runs.Swap(0); got != want {
		t.Errorf("%d reconciles, want %d", got, want)
	}
}

func TestOwnStatusStartsAReconcileByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o operator
		o.start(t, func(_ context.Context, site *Site) (reconcile.Result, error) {
			site.Status.Available = min(site.Status.Available+1, 3) // as a program that steps through phases
			return reconcile.Result{}, nil
		})
		o.wantRuns(t, time.Second, 4)
	})
}

func TestIgnoreOwnStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o operator
		o.start(t, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			site.Status.Available = 1
			expect.ErrorIs(t, "SaveStatus", keep.SaveStatus(ctx, o.Client, site), nil)
			site.Status.Available = 2
			return reconcile.Result{RequeueAfter: 2 * time.Second}, keep.Waiting("Busy", "at %s", time.Now())
		}, builder.IgnoreOwnStatus)
		o.wantRuns(t, time.Second, 1)
		o.wantRuns(t, 20*time.Second, 10)

		site := o.site(t)
		site.Status.Conditions = nil
		must(t, o.Status().Update(t.Context(), site))
		o.wantRuns(t, time.Millisecond, 1)
		site = o.site(t)
		if len(site.Status.Conditions) == 0 {
			t.Error("the status that somebody else has written stays")
		}
		site.Labels = map[string]string{"new": "label"}
		must(t, o.Update(t.Context(), site))
		o.wantRuns(t, time.Millisecond, 1)
	})
}

// TestIgnoreOwnStatusWithAStaleRead has a reconcile that reads the version before its own write, and finds that status right.
func TestIgnoreOwnStatusWithAStaleRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o operator
		var seen []*Site
		o.read = func(site *Site) {
			seen = append(seen, site.DeepCopyObject().(*Site))
			if len(seen) == 3 {
				*site = *seen[1]
			}
		}
		o.start(t, func(context.Context, *Site) (reconcile.Result, error) {
			switch len(seen) {
			case 1:
				return reconcile.Result{RequeueAfter: time.Second}, nil
			case 2:
				return reconcile.Result{}, errors.New("a short outage")
			}
			return reconcile.Result{}, nil
		}, builder.IgnoreOwnStatus)
		o.wantRuns(t, time.Minute, 4)
		if got := o.site(t).Status.Conditions; got[0].Status != metav1.ConditionTrue {
			t.Errorf("the conditions are %+v", got)
		}
	})
}

func TestWaitIsOnTheDebugPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o operator
		o.start(t, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			if o.Get(ctx, client.ObjectKeyFromObject(site), &corev1.ConfigMap{}) != nil {
				return reconcile.Result{}, keep.Waiting("PageMissing", "ConfigMap blog does not exist")
			}
			return reconcile.Result{}, nil
		}, builder.IgnoreOwnStatus)
		shows := func(path, want string) bool {
			answer := httptest.NewRecorder()
			o.page.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+path, nil))
			return strings.Contains(strings.Join(strings.Fields(answer.Body.String()), " "), want)
		}
		const listed = "default/blog site waiting: PageMissing ConfigMap blog does not exist"
		o.wantRuns(t, time.Second, 1)
		if !shows("", listed) || !shows("site/default/blog", "State: waiting: PageMissing.") {
			t.Error("the page does not show the wait")
		}
		must(t, o.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: named("blog")}))
		o.wantRuns(t, time.Second, 1)
		if shows("", "waiting") || !shows("site/default/blog", "waiting PageMissing: ConfigMap blog does not exist") {
			t.Error("the wait is not only in the earlier run")
		}
	})
}

func TestIgnoreOwnStatusWritesEachMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o operator

		o.start(t, func(context.Context, *Site) (reconcile.Result, error) {
			return reconcile.Result{}, fmt.Errorf("request %d", o.runs.Load())
		}, builder.IgnoreOwnStatus)

		o.wantRuns(t, 900*time.Millisecond, 8) // the backoff doubles from 5 ms, so the eighth run is at 635 ms
		wantMessage(t, o.site(t), "request 8")
	})
}
