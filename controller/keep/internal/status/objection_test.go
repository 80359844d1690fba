// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// setNoPods sets a condition with the reason NoPods, as a reconciler without keep would.
func setNoPods(site *keeptest.Site, name string, status metav1.ConditionStatus) {
	condition := metav1.Condition{Type: name, Status: status, Reason: "NoPods"}
	meta.SetStatusCondition((*[]metav1.Condition)(&site.Status.Conditions), condition)
}

// A successfulWork is the work of a reconcile that returns nil.
type successfulWork func(ctx context.Context, c client.Client, site *keeptest.Site)

func (work successfulWork) run(t *testing.T, c client.Client, site *keeptest.Site) error {
	keeptest.Reload(t, c, site)
	err := keeptest.RunInStatus(t.Context(), c, site, func(ctx context.Context) error {
		work(ctx, c, site)
		return nil
	})
	keeptest.Reload(t, c, site)
	return err
}

// A reconciler that says "not ready" in a condition and returns nil is never reported as ready.
// Status stores Ready=Unknown and fails, because storing False would make the next objection look
// like a value left over from this reconcile.
func TestOwnConditionIsAnObjection(t *testing.T) {
	const ownWrite, afterSave = "and writes it", "after SaveStatus"
	for name, work := range map[string]successfulWork{
		"always":  func(_ context.Context, _ client.Client, site *keeptest.Site) { setNoPods(site, "Ready", "False") },
		"Unknown": func(_ context.Context, _ client.Client, site *keeptest.Site) { setNoPods(site, "Ready", "Unknown") },
		"Stalled": func(_ context.Context, _ client.Client, site *keeptest.Site) { setNoPods(site, "Stalled", "True") },
		"only if it is not False yet": func(_ context.Context, _ client.Client, site *keeptest.Site) {
			if !meta.IsStatusConditionFalse(site.Status.Conditions, "Ready") {
				setNoPods(site, "Ready", "False")
			}
		},
		"in a rebuilt status": func(_ context.Context, _ client.Client, site *keeptest.Site) {
			site.Status = keeptest.SiteStatus{}
			setNoPods(site, "Ready", "False")
		},
		"after adding a finalizer": func(ctx context.Context, c client.Client, site *keeptest.Site) {
			keeptest.Must(t, keeptest.OnlyError(keep.Finalizer(ctx, c, site, keeptest.SiteFinalizer, keeptest.DoNothing)))
			setNoPods(site, "Ready", "False")
		},
		afterSave: func(ctx context.Context, c client.Client, site *keeptest.Site) {
			keeptest.Must(t, keep.SaveStatus(ctx, c, site))
			setNoPods(site, "Ready", "False")
		},
		ownWrite: func(ctx context.Context, c client.Client, site *keeptest.Site) {
			setNoPods(site, "Ready", "False")
			keeptest.Must(t, c.Status().Update(ctx, site))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()

			var versions []string
			for range 4 {
				keeptest.WantError(t, work.run(t, c, site), "(NoPods): return keep.Waiting or keep.Stalled")
				expect.Equal(t, "Ready", keeptest.ReadyCondition(site).Status, metav1.ConditionUnknown)
				versions = append(versions, site.ResourceVersion)
			}
			if name != ownWrite && name != afterSave {
				expect.Equal(t, "version after the last reconcile", versions[3], versions[0])
			}

			recovered := successfulWork(func(context.Context, client.Client, *keeptest.Site) {})
			keeptest.Must(t, recovered.run(t, c, site))
			expect.Equal(t, "Ready after the recovery", keeptest.ReadyCondition(site).Status, metav1.ConditionTrue)
		})
	}
}

func TestProgressIsNoObjection(t *testing.T) {
	for name, work := range map[string]successfulWork{
		"Reconciling":   func(_ context.Context, _ client.Client, site *keeptest.Site) { setNoPods(site, "Reconciling", "True") },
		"Stalled=False": func(_ context.Context, _ client.Client, site *keeptest.Site) { setNoPods(site, "Stalled", "False") },
		"another type":  func(_ context.Context, _ client.Client, site *keeptest.Site) { setNoPods(site, "BackupReady", "False") },
		"withdrawn": func(_ context.Context, _ client.Client, site *keeptest.Site) {
			setNoPods(site, "Ready", "False")
			setNoPods(site, "Ready", "True")
		},
		"stored by SaveStatus": func(ctx context.Context, c client.Client, site *keeptest.Site) {
			setNoPods(site, "Ready", "False")
			keeptest.Must(t, keep.SaveStatus(ctx, c, site))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()

			for range 2 {
				keeptest.Must(t, work.run(t, c, site))
				expect.Equal(t, "Ready", keeptest.ReadyCondition(site).Status, metav1.ConditionTrue)
			}
		})
	}
}

// A condition that goes with an error is no mistake, nor is one that an earlier reconcile has left.
func TestConditionOfAnEarlierErrorIsNoObjection(t *testing.T) {
	for _, workErr := range []error{keep.Waiting("NoPods", "no pod runs"), keep.Stalled("NoPods", "no pod can run")} {
		c, site := keeptest.NewSite()
		_ = keeptest.RunInStatus(t.Context(), c, site, func(context.Context) error { // returns the Stalled error
			setNoPods(site, "Ready", "False")
			return workErr
		})
		expect.Equal(t, workErr.Error(), keeptest.ReadyCondition(site).Status, metav1.ConditionFalse)

		keeptest.Must(t, keeptest.OnlyError(keeptest.StatusAfterError(t, c, site, nil)))
		expect.Equal(t, "Ready after "+workErr.Error(), keeptest.ReadyCondition(site).Status, metav1.ConditionTrue)
	}
}
