// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// FinalizerUsing puts a finalizer on a Site, and another on the Secret that the Site's clean-up
// uses. secretUserFixture starts with one Site and the Secrets "a" and "b", and records which
// Secret each clean-up gets.

func wantSecretMissing(t *testing.T, err error, wantCondition string) {
	t.Helper()
	condition, _, _ := keep.StateOf(err)
	expect.Equal(t, fmt.Sprint("condition for ", err), condition, wantCondition)
	keeptest.WantReason(t, err, "SecretMissing")
}

// A Site whose Secret has never existed can be deleted, without a clean-up.
func TestUsedObjectNeverExists(t *testing.T) {
	tests := map[string]struct{ secret, wantCondition string }{
		"missing":      {secret: "typo", wantCondition: "Reconciling"},
		"empty name":   {secret: "", wantCondition: "Stalled"},
		"invalid name": {secret: "other/a", wantCondition: "Stalled"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newSecretUserFixture(t)
			wantSecretMissing(t, f.reconcileUsing(tc.secret), tc.wantCondition)

			keeptest.Must(t, f.Delete(t.Context(), f.site))
			keeptest.Must(t, f.reconcileUsing(tc.secret))

			f.wantDeletionFinished()
			expect.Equal(t, "clean-ups", f.cleanUps, nil)
		})
	}
}

// The finalizer moves when the Site switches to another Secret, but only if that Secret exists.
func TestAnotherObjectIsUsed(t *testing.T) {
	f := newSecretUserFixture(t)
	keeptest.Must(t, f.reconcileUsing("a"))
	f.wantFinalizersOn("a")

	keeptest.Must(t, f.reconcileUsing("b"))
	f.wantFinalizersOn("b")

	wantSecretMissing(t, f.reconcileUsing("typo"), "Reconciling")
	f.wantFinalizersOn("b")

	// The clean-up falls back to the Secret that has the finalizer.
	keeptest.Must(t, f.Delete(t.Context(), f.site))
	keeptest.Must(t, f.reconcileUsing("typo"))
	f.wantDeletionFinished()
	f.wantCleanUpsWith("b")
}

// Each Site puts its own finalizer on a shared Secret, even if long names differ only at the end.
func TestUsedObjectIsShared(t *testing.T) {
	ctx := t.Context()
	f := newSecretUserFixture(t)
	longPrefix := strings.Repeat("x.", 100)
	leaving, staying := keeptest.SiteNamed(longPrefix+"a"), keeptest.SiteNamed(longPrefix+"b")
	for _, site := range []*keeptest.Site{leaving, staying} {
		keeptest.Must(t, f.Create(ctx, site))
		keeptest.Must(t, f.reconcileSiteUsing(ctx, f, site, "a"))
	}
	f.wantFinalizersOn("a", "a") // one for each Site

	// A terminating Secret still serves the Sites that use it, but accepts no new one.
	newcomer := keeptest.SiteNamed("late")
	keeptest.Must(t, f.Delete(ctx, keeptest.SecretNamed("a")))
	keeptest.Must(t, f.Delete(ctx, leaving))
	keeptest.Must(t, f.Create(ctx, newcomer))

	keeptest.Must(t, f.reconcileSiteUsing(ctx, f, leaving, "a"))
	keeptest.Must(t, f.reconcileSiteUsing(ctx, f, staying, "a"))
	wantSecretMissing(t, f.reconcileSiteUsing(ctx, f, newcomer, "a"), "Reconciling")
	f.wantFinalizersOn("a")
}

// failNthPatch returns a client whose nth patch times out, not counting dry runs. If stored is
// true, the patch takes effect and only its response is lost.
func failNthPatch(t *testing.T, base client.WithWatch, n int, stored bool) client.Client {
	sent := 0
	return interceptor.NewClient(base, interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			isDryRun := slices.Contains(opts, client.PatchOption(client.DryRunAll))
			if !isDryRun {
				sent++
			}
			if isDryRun || sent != n {
				return c.Patch(ctx, obj, patch, opts...)
			}
			if stored {
				keeptest.Must(t, c.Patch(ctx, keeptest.Clone(obj), patch))
			}
			return keeptest.ErrTimeout
		},
	})
}

// A Site uses Secret a, switches to b, and is deleted. Whichever write fails, one retry recovers.
func TestUsingSurvivesAFailedWrite(t *testing.T) {
	const writes = 7 // the Site and both Secrets each get and lose a finalizer, and the Site records its clean-up
	for n := 1; n <= writes; n++ {
		for _, stored := range []bool{false, true} {
			t.Run(fmt.Sprintf("write %d, stored=%t", n, stored), func(t *testing.T) {
				ctx := t.Context()
				f := newSecretUserFixture(t)
				failing := failNthPatch(t, f.WithWatch, n, stored)
				failures := 0
				reconcileWithRetry := func(secret string) {
					if err := f.reconcileSiteUsing(ctx, failing, f.site, secret); err != nil {
						failures++
						keeptest.Must(t, f.reconcileSiteUsing(ctx, failing, f.site, secret))
					}
				}

				reconcileWithRetry("a")
				reconcileWithRetry("b")
				keeptest.Must(t, f.Delete(ctx, keeptest.SecretNamed("b")))
				keeptest.Must(t, f.Delete(ctx, f.site))
				reconcileWithRetry("b")

				f.wantDeletionFinished()
				f.wantCleanUpsWith("b")
				expect.Equal(t, "failed reconciles", failures, 1)
			})
		}
	}
}

// Within one reconcile, a second object in a namespace would take the finalizer from the first.
func TestOneFinalizerNameHoldsOneObjectInEachNamespace(t *testing.T) {
	f := keeptest.NewFixture(t)
	inOtherNamespace := keeptest.NewPVC("team", "data", "1Gi")
	f.CreateAsUser(inOtherNamespace)
	for _, name := range []string{"a", "b", "terminating"} {
		f.CreateAsUser(keeptest.NewPVC("default", name, "1Gi"))
	}
	f.MakeTerminating(keeptest.NewPVC("default", "terminating", "1Gi"))

	err := f.RunInStatus(func(ctx context.Context) error {
		usePVC := func(namespace, name string) error {
			pvc := keeptest.NewPVC(namespace, name, "1Gi")
			return keeptest.OnlyError(keep.FinalizerUsing(ctx, f, f.Site, "example.com/a", pvc, keeptest.DoNothing))
		}
		keeptest.Must(t, usePVC("team", "data"))
		keeptest.Must(t, usePVC("default", "a"))
		keeptest.Must(t, usePVC("default", "a")) // the same object again is fine
		keeptest.WantError(t, usePVC("default", "b"), "for a and for b")

		// An object that cannot be used at all gets the more specific error.
		keeptest.WantError(t, usePVC("default", "terminating"), "being deleted")
		keeptest.WantError(t, usePVC("default", "missing"), "not exist")
		keeptest.WantError(t, usePVC("default", ""), "is empty")
		return nil
	})

	keeptest.Must(t, err)
	f.Reload(inOtherNamespace)
	expect.Equal(t, "finalizers in the other namespace", len(inOtherNamespace.Finalizers), 1)
}

// A real client rejects such a name, and that error would hide the way out.
func TestInvalidNameIsNeverRead(t *testing.T) {
	for _, name := range []string{"", "other/a"} {
		t.Run("name="+name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.StartDeletingSite()

			_, err := keep.FinalizerUsing(f.Context, f, f.Site, keeptest.SiteFinalizer, keeptest.ConfigMap(name), keeptest.FailWithTimeout)
			keeptest.WantReason(t, err, "ConfigMapMissing")
			_, err = keep.FinalizerUsing(f.Context, f, f.Site, "example.com/finished", keeptest.ConfigMap(name), keeptest.FailWithTimeout)
			keeptest.Must(t, err)

			expect.Equal(t, "requests", f.SentVerbs, []string{"list"})
		})
	}
}
