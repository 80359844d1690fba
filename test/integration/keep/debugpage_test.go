// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager/debugpage"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A deleted object whose finalizer nobody removes is listed under Waiting. It leaves that list when
// it is gone, even if no further reconcile runs.
func TestStuckDeletionIsListedUntilTheObjectIsGone(t *testing.T) {
	tests := []struct {
		name   string
		filter predicate.Funcs
	}{
		{name: "all events"},
		{name: "no delete events", filter: predicate.Funcs{
			DeleteFunc: func(event.DeleteEvent) bool { return false },
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := newFixture(t)
			f.patch(f.site, `{"metadata":{"finalizers":["other.example.org/stuck"]}}`)
			mgr := f.newManager(ctrl.Options{PprofBindAddress: "127.0.0.1:0"})
			sites := ctrl.NewControllerManagedBy(mgr).For(&Site{}).WithEventFilter(test.filter)
			f.must(sites.Complete(statusOnlyReconciler(mgr.GetClient())))
			f.start(mgr)

			f.must(liveClient.Delete(t.Context(), f.site))

			harness.Within(t, harness.Timeout, "the finalizer is named under Waiting", func() bool {
				_, waiting, _ := strings.Cut(debugOverview(mgr), "WAITING")
				return strings.Contains(waiting, "other.example.org/stuck")
			})

			f.patch(f.site, `{"metadata":{"finalizers":null}}`)

			harness.Within(t, harness.Timeout, "no object is waiting", func() bool {
				return !strings.Contains(debugOverview(mgr), "WAITING")
			})
		})
	}
}

// statusOnlyReconciler calls keep.Status with work that does nothing.
func statusOnlyReconciler(c client.Client) reconcile.Func {
	noWork := func(context.Context, *Site) (ctrl.Result, error) { return ctrl.Result{}, nil }

	return func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		site := &Site{}
		if err := c.Get(ctx, req.NamespacedName, site); err != nil {
			return ctrl.Result{}, client.IgnoreNotFound(err)
		}
		return keep.Status(ctx, c, site, noWork)
	}
}

// debugOverview returns the text of the manager's debug page.
func debugOverview(mgr ctrl.Manager) string {
	response := httptest.NewRecorder()
	request := httptest.NewRequest(http.MethodGet, debugpage.Path, nil)
	mgr.GetControllerOptions().DebugPage.ServeHTTP(response, request)
	return response.Body.String()
}
