// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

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

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/debugpage"
)

// These tests run keep.Status in a real controller, which starts with the Site "blog". Each call of
// WantReconciles advances the fake clock, and counts the reconciles since the previous call.

// A reconciler that steps through phases relies on each status write to trigger the next step.
func TestOwnStatusStartsAReconcileByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const phases = 3
		var operator keeptest.SiteOperator

		operator.Start(t, func(_ context.Context, site *keeptest.Site) (reconcile.Result, error) {
			site.Status.Available = min(site.Status.Available+1, phases)
			return reconcile.Result{}, nil
		})

		operator.WantReconciles(t, phases+1, time.Second) // the last one finds nothing to write
	})
}

// IgnoreOwnStatus drops the events of the controller's own status writes, and no others.
func TestIgnoreOwnStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator keeptest.SiteOperator
		writeStatusTwice := func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
			site.Status.Available = 1
			expect.ErrorIs(t, "SaveStatus", keep.SaveStatus(ctx, operator.Client, site), nil)
			site.Status.Available = 2
			return reconcile.Result{RequeueAfter: 2 * time.Second}, keep.Waiting("Busy", "at %s", time.Now())
		}

		// After the first reconcile, only RequeueAfter causes more.
		operator.Start(t, writeStatusTwice, builder.IgnoreOwnStatus)
		operator.WantReconciles(t, 1, time.Second)
		operator.WantReconciles(t, 10, 20*time.Second)

		// A status write by somebody else triggers a reconcile.
		site := operator.GetBlog(t)
		site.Status.Conditions = nil
		keeptest.Must(t, operator.Status().Update(t.Context(), site))
		operator.WantReconciles(t, 1, time.Millisecond)
		site = operator.GetBlog(t)
		if len(site.Status.Conditions) == 0 {
			t.Error("got no conditions, want the reconcile to restore them")
		}

		// So does a change of the metadata.
		site.Labels = map[string]string{"new": "label"}
		keeptest.Must(t, operator.Update(t.Context(), site))
		operator.WantReconciles(t, 1, time.Millisecond)
	})
}

// Reconcile 1 writes Ready=True, and reconcile 2 writes Ready=False. Reconcile 3 succeeds, but
// reads the stale Ready=True. No event will follow, so Status must cause a fourth that corrects the
// status.
func TestIgnoreOwnStatusWithAStaleRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator keeptest.SiteOperator
		var staleSite *keeptest.Site
		reconcileNumber := 0
		operator.AfterRead = func(site *keeptest.Site) {
			reconcileNumber++
			switch reconcileNumber {
			case 2:
				staleSite = keeptest.Clone(site)
			case 3:
				*site = *staleSite
			}
		}
		work := func(context.Context, *keeptest.Site) (reconcile.Result, error) {
			switch reconcileNumber {
			case 1:
				return reconcile.Result{RequeueAfter: time.Second}, nil
			case 2:
				return reconcile.Result{}, errors.New("a short outage")
			}
			return reconcile.Result{}, nil
		}

		operator.Start(t, work, builder.IgnoreOwnStatus)

		operator.WantReconciles(t, 4, time.Minute)
		expect.Equal(t, "Ready", keeptest.ReadyCondition(operator.GetBlog(t)).Status, metav1.ConditionTrue)
	})
}

// With IgnoreOwnStatus, changing messages cannot cause a loop, so their writes are not rate
// limited.
func TestIgnoreOwnStatusWritesEachMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator keeptest.SiteOperator

		operator.Start(t, func(context.Context, *keeptest.Site) (reconcile.Result, error) {
			return reconcile.Result{}, fmt.Errorf("request %d", operator.Reconciles.Load())
		}, builder.IgnoreOwnStatus)

		// The backoff doubles from 5 ms, so the eighth reconcile is at 635 ms.
		operator.WantReconciles(t, 8, 900*time.Millisecond)
		expect.Contains(t, "message", keeptest.ReadyCondition(operator.GetBlog(t)).Message, "request 8")
	})
}

// A status write counts as the controller's own only for the object that is being reconciled.
func TestSavedStatusOfAnotherObjectStartsAReconcile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator keeptest.SiteOperator
		var seenByBlog atomic.Int32
		operator.Start(t, func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
			if site.Name == "blog" {
				seenByBlog.Store(int32(site.Status.Available))
				return reconcile.Result{}, nil
			}
			blog := keeptest.SiteNamed("blog")
			expect.ErrorIs(t, "get blog", operator.Get(ctx, client.ObjectKeyFromObject(blog), blog), nil)
			blog.Status.Available = 1
			return reconcile.Result{}, keep.SaveStatus(ctx, operator.Client, blog)
		}, builder.IgnoreOwnStatus)
		operator.WantReconciles(t, 1, time.Second)

		keeptest.Must(t, operator.Create(t.Context(), keeptest.SiteNamed("shop")))
		time.Sleep(time.Second)

		expect.Equal(t, "status.available in the last reconcile of blog", seenByBlog.Load(), 1)
	})
}

func TestWaitIsOnTheDebugPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const message = "ConfigMap blog does not exist"
		const overview, details = debugpage.Path, debugpage.Path + "site/default/blog"
		var operator keeptest.SiteOperator
		operator.Start(t, func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
			if err := operator.Get(ctx, client.ObjectKeyFromObject(site), &corev1.ConfigMap{}); err != nil {
				return reconcile.Result{}, keep.Waiting("PageMissing", message)
			}
			return reconcile.Result{}, nil
		}, builder.IgnoreOwnStatus)
		textAt := func(path string) string {
			response := httptest.NewRecorder()
			operator.DebugPage.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
			return strings.Join(strings.Fields(response.Body.String()), " ") // without padding
		}

		operator.WantReconciles(t, 1, time.Second)
		expect.Contains(t, "overview", textAt(overview), "default/blog site waiting: PageMissing "+message)
		expect.Contains(t, "details", textAt(details), "State: waiting: PageMissing.")

		// Once the wait is over, it appears only among the object's earlier reconciles.
		keeptest.Must(t, operator.Create(t.Context(), keeptest.ConfigMap("blog")))
		operator.WantReconciles(t, 1, time.Second)
		if got := textAt(overview); strings.Contains(got, "waiting") {
			t.Errorf("got the overview %q, want no waiting object", got)
		}
		expect.Contains(t, "details after the wait", textAt(details), "waiting PageMissing: "+message)
	})
}
