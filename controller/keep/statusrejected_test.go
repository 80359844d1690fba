// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// TestFailedWriteOfAReadyObject has the states around TestRejectedStatusEndsReady, which uses a
// real API server.
func TestFailedWriteOfAReadyObject(t *testing.T) {
	invalid := apierrors.NewInvalid(schema.GroupKind{}, "blog", field.ErrorList{field.Invalid(field.NewPath("status"), 1, "")})
	conflict := apierrors.NewConflict(schema.GroupResource{}, "blog", errUnavailable)

	for name, test := range map[string]struct {
		workErr    error
		writeErrs  []error
		wantWrites int
		wantReady  bool
		wantMetric unfinished.State
	}{
		"a failure":       {errUnavailable, []error{invalid}, 2, false, unfinished.Failing},
		"a wait":          {keep.Waiting("Busy", "busy"), []error{invalid}, 2, false, unfinished.Failing},
		"stalled":         {keep.Stalled("BadSpec", "no"), []error{invalid}, 2, false, unfinished.Stalled},
		"rejected twice":  {errUnavailable, []error{invalid, invalid}, 2, true, unfinished.Failing},
		"a success":       {nil, []error{invalid}, 1, true, unfinished.Failing},
		"a conflict":      {conflict, []error{invalid}, 1, true, unfinished.Failing},
		"a passing fault": {errUnavailable, []error{errUnavailable}, 1, true, unfinished.Failing},
	} {
		t.Run(name, func(t *testing.T) {
			base, site := newSite()
			must(t, onlyError(report(t.Context(), t, base, site, reconcile.Result{}, nil)))

			writes := 0
			c := interceptor.NewClient(base, interceptor.Funcs{SubResourcePatch: func(
				ctx context.Context, c client.Client, _ string, obj client.Object, patch client.Patch, _ ...client.SubResourcePatchOption,
			) error {
				writes++
				if writes <= len(test.writeErrs) {
					return test.writeErrs[writes-1]
				}
				return c.Status().Patch(ctx, obj, patch)
			}})
			var note unfinished.Note
			ctx := context.WithValue(t.Context(), unfinished.Key{}, &note)

			_, err := keep.Status(ctx, c, site, func(_ context.Context, site *Site) (reconcile.Result, error) {
				site.Status.Available = 1
				return reconcile.Result{}, test.workErr
			})

			var stored Site
			must(t, base.Get(ctx, client.ObjectKeyFromObject(site), &stored))
			expect.ErrorIs(t, "Status", err, test.writeErrs[0])
			expect.Equal(t, "writes", writes, test.wantWrites)
			expect.Equal(t, "Ready", meta.IsStatusConditionTrue(stored.Status.Conditions, "Ready"), test.wantReady)
			expect.Equal(t, "the rejected field", stored.Status.Available, 0)
			expect.Equal(t, "state in the metric", note.Refine(unfinished.Failing), test.wantMetric)
		})
	}
}
