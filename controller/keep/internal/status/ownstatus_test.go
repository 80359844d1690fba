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

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/debugpage"
)

// These tests run keep.Status in a real controller, which starts with the Site "blog". Each call of
// wantReconciles advances the fake clock, and counts the reconciles since the previous call.

// A reconciler that steps through phases relies on each status write to trigger the next step.
func TestOwnStatusStartsAReconcileByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const phases = 3
		var operator siteOperator

		operator.start(t, func(_ context.Context, site *Site) (reconcile.Result, error) {
			site.Status.Available = min(site.Status.Available+1, phases)
			return reconcile.Result{}, nil
		})

		operator.wantReconciles(t, phases+1, time.Second) // the last one finds nothing to write
	})
}

// IgnoreOwnStatus drops the events of the controller's own status writes, and no others.
func TestIgnoreOwnStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator siteOperator
		writeStatusTwice := func(ctx context.Context, site *Site) (reconcile.Result, error) {
			site.Status.Available = 1
			expect.ErrorIs(t, "SaveStatus", keep.SaveStatus(ctx, operator.Client, site), nil)
			site.Status.Available = 2
			return reconcile.Result{RequeueAfter: 2 * time.Second}, keep.Waiting("Busy", "at %s", time.Now())
		}

		// After the first reconcile, only RequeueAfter causes more.
		operator.start(t, writeStatusTwice, builder.IgnoreOwnStatus)
		operator.wantReconciles(t, 1, time.Second)
		operator.wantReconciles(t, 10, 20*time.Second)

		// A status write by somebody else triggers a reconcile.
		site := operator.getBlog(t)
		site.Status.Conditions = nil
		must(t, operator.Status().Update(t.Context(), site))
		operator.wantReconciles(t, 1, time.Millisecond)
		site = operator.getBlog(t)
		if len(site.Status.Conditions) == 0 {
			t.Error("got no conditions, want the reconcile to restore them")
		}

		// So does a change of the metadata.
		site.Labels = map[string]string{"new": "label"}
		must(t, operator.Update(t.Context(), site))
		operator.wantReconciles(t, 1, time.Millisecond)
	})
}

// Reconcile 1 writes Ready=True, and reconcile 2 writes Ready=False. Reconcile 3 succeeds, but
// reads the stale Ready=True. No event will follow, so Status must cause a fourth that corrects the
// status.
func TestIgnoreOwnStatusWithAStaleRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator siteOperator
		var staleSite *Site
		reconcileNumber := 0
		operator.afterRead = func(site *Site) {
			reconcileNumber++
			switch reconcileNumber {
			case 2:
				staleSite = clone(site)
			case 3:
				*site = *staleSite
			}
		}
		work := func(context.Context, *Site) (reconcile.Result, error) {
			switch reconcileNumber {
			case 1:
				return reconcile.Result{RequeueAfter: time.Second}, nil
			case 2:
				return reconcile.Result{}, errors.New("a short outage")
			}
			return reconcile.Result{}, nil
		}

		operator.start(t, work, builder.IgnoreOwnStatus)

		operator.wantReconciles(t, 4, time.Minute)
		expect.Equal(t, "Ready", readyCondition(operator.getBlog(t)).Status, metav1.ConditionTrue)
	})
}

// With IgnoreOwnStatus, changing messages cannot cause a loop, so their writes are not rate
// limited.
func TestIgnoreOwnStatusWritesEachMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator siteOperator

		operator.start(t, func(context.Context, *Site) (reconcile.Result, error) {
			return reconcile.Result{}, fmt.Errorf("request %d", operator.reconciles.Load())
		}, builder.IgnoreOwnStatus)

		// The backoff doubles from 5 ms, so the eighth reconcile is at 635 ms.
		operator.wantReconciles(t, 8, 900*time.Millisecond)
		expect.Contains(t, "message", readyCondition(operator.getBlog(t)).Message, "request 8")
	})
}

// A status write counts as the controller's own only for the object that is being reconciled.
func TestSavedStatusOfAnotherObjectStartsAReconcile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator siteOperator
		var seenByBlog atomic.Int32
		operator.start(t, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			if site.Name == "blog" {
				seenByBlog.Store(int32(site.Status.Available))
				return reconcile.Result{}, nil
			}
			blog := siteNamed("blog")
			expect.ErrorIs(t, "get blog", operator.Get(ctx, client.ObjectKeyFromObject(blog), blog), nil)
			blog.Status.Available = 1
			return reconcile.Result{}, keep.SaveStatus(ctx, operator.Client, blog)
		}, builder.IgnoreOwnStatus)
		operator.wantReconciles(t, 1, time.Second)

		must(t, operator.Create(t.Context(), siteNamed("shop")))
		time.Sleep(time.Second)

		expect.Equal(t, "status.available in the last reconcile of blog", seenByBlog.Load(), 1)
	})
}

func TestWaitIsOnTheDebugPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const message = "ConfigMap blog does not exist"
		const overview, details = debugpage.Path, debugpage.Path + "site/default/blog"
		var operator siteOperator
		operator.start(t, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			if err := operator.Get(ctx, client.ObjectKeyFromObject(site), &corev1.ConfigMap{}); err != nil {
				return reconcile.Result{}, keep.Waiting("PageMissing", message)
			}
			return reconcile.Result{}, nil
		}, builder.IgnoreOwnStatus)
		textAt := func(path string) string {
			response := httptest.NewRecorder()
			operator.debugPage.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
			return strings.Join(strings.Fields(response.Body.String()), " ") // without padding
		}

		operator.wantReconciles(t, 1, time.Second)
		expect.Contains(t, "overview", textAt(overview), "default/blog site waiting: PageMissing "+message)
		expect.Contains(t, "details", textAt(details), "State: waiting: PageMissing.")

		// Once the wait is over, it appears only among the object's earlier reconciles.
		must(t, operator.Create(t.Context(), configMap("blog")))
		operator.wantReconciles(t, 1, time.Second)
		if got := textAt(overview); strings.Contains(got, "waiting") {
			t.Errorf("got the overview %q, want no waiting object", got)
		}
		expect.Contains(t, "details after the wait", textAt(details), "waiting PageMissing: "+message)
	})
}
