// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
)

func TestGaugeFollowsKeepStatus(t *testing.T) {
	for want, result := range map[string]error{
		"waiting=1": keep.Waiting("Busy", "not yet"),
		"stalled=1": keep.Stalled("Invalid", "no"),
		"failing=1": errors.New("failed"),
		"":          nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := gaugeAfterStatus(t, result); got != want {
				t.Errorf("after %v: got %q, want %q", result, got, want)
			}
		})
	}
}

// gaugeAfterStatus reconciles one object with keep.Status, whose work returns result.
func gaugeAfterStatus(t *testing.T, result error) string {
	t.Helper()
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}} // its status has conditions
	c := fake.NewClientBuilder().WithObjects(budget).WithStatusSubresource(budget).Build()
	work := func(context.Context, *policyv1.PodDisruptionBudget) (reconcile.Result, error) {
		return reconcile.Result{}, result
	}
	r := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
		return keep.Status(ctx, c, budget, work)
	})
	name := strings.ToLower(t.Name())
	ctrl, err := controller.NewUnmanaged(name, controller.Options{Reconciler: r, Logger: logr.Discard(), SkipNameValidation: new(true)})
	if err != nil {
		t.Fatal(err)
	}
	err = ctrl.Watch(source.Func(func(_ context.Context, q workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		q.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(budget)})
		return nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = ctrl.Start(t.Context()) }() // the bubble waits for its end
	synctest.Wait()
	return controller.UnfinishedOf(t, name)
}
