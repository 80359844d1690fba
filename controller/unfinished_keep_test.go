// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The gauge wherry_unfinished_objects counts an object in the state that keep.Status reports for
// it.
func TestGaugeFollowsKeepStatus(t *testing.T) {
	cases := map[string]struct {
		workErr    error
		wantGauges string // state=count, for each gauge that is not zero
	}{
		"Waiting":     {workErr: keep.Waiting("Busy", "not yet"), wantGauges: "waiting=1"},
		"Stalled":     {workErr: keep.Stalled("Invalid", "no"), wantGauges: "stalled=1"},
		"other error": {workErr: errors.New("failed"), wantGauges: "failing=1"},
		"success":     {workErr: nil, wantGauges: ""},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			// Any kind with status conditions would do.
			budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}}
			fakeClient := fake.NewClientBuilder().WithObjects(budget).WithStatusSubresource(budget).Build()
			work := func(context.Context, *policyv1.PodDisruptionBudget) (reconcile.Result, error) {
				return reconcile.Result{}, tc.workErr
			}
			reconciler := func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
				return keep.Status(ctx, fakeClient, budget, work)
			}

			startAndReconcile(t, "keep-status", reconciler, budget)

			expect.Equal(t, "unfinished objects", controller.UnfinishedGauges(t, "keep-status"), tc.wantGauges)
		})
	}
}

// startAndReconcile runs a controller until the test ends, and waits until it has reconciled obj.
func startAndReconcile(t *testing.T, controllerName string, r reconcile.Func, obj client.Object) {
	t.Helper()
	options := controller.Options{Reconciler: r, Logger: logr.Discard(), SkipNameValidation: new(true)}
	c, err := controller.NewUnmanaged(controllerName, options)
	must(t, err)
	must(t, c.Watch(source.Func(func(_ context.Context, q requestQueue) error {
		q.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(obj)})
		return nil
	})))

	go func() { expect.ErrorIs(t, "Start", c.Start(t.Context()), nil) }()
	synctest.Wait()
}
