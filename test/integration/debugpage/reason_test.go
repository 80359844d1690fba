// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"context"
	"errors"
	"testing"

	policyv1 "k8s.io/api/policy/v1"

	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The reason of keep.Waiting and keep.Stalled is not in their message, so the page must add it.
func TestPageShowsTheReasonOfAnError(t *testing.T) {
	waitErr, stallErr := keep.Waiting("SecretMissing", "no Secret"), keep.Stalled("BadSize", "too large")
	tests := map[string]struct {
		err      error
		inStatus bool
		want     string
	}{
		"waiting": {err: waitErr, want: "SecretMissing"},
		"stalled": {err: stallErr, inStatus: true, want: "BadSize"},
		"joined":  {err: errors.Join(waitErr, stallErr), inStatus: true, want: "BadSize"},
	}
	r := newReplica(t, harness.Start(t, &envtest.Environment{}), manager.Options{})
	must(t, policyv1.AddToScheme(r.GetScheme()))
	c := r.GetClient()

	// Any kind with conditions will do.
	type budget = policyv1.PodDisruptionBudget
	fail := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		tc := tests[req.Name]
		if !tc.inStatus {
			return reconcile.Result{}, tc.err
		}
		var obj budget
		if err := c.Get(ctx, req.NamespacedName, &obj); err != nil {
			return reconcile.Result{}, err
		}
		return keep.Status(ctx, c, &obj, func(context.Context, *budget) (reconcile.Result, error) { return reconcile.Result{}, tc.err })
	})
	must(t, builder.ControllerManagedBy(r).Named("budgets").For(&budget{}).Complete(fail))
	r.start()

	for name, tc := range tests {
		must(t, c.Create(t.Context(), &budget{Namespace: "default", Name: name}))

		r.await("?q="+name, "PROBLEMS", "error: "+tc.want)
		r.await("budgets/default/"+name+"?format=json", `"reason": "`+tc.want+`"`)
	}
}
