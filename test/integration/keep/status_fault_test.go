// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/fault"
)

// outageRecorder sets the phase only in the reconcile in which a Site leaves Ready=True.
type outageRecorder struct{ client.Client }

func (r outageRecorder) Reconcile(ctx context.Context, site *Site) (ctrl.Result, error) {
	return keep.Status(ctx, r.Client, site, func(context.Context, *Site) (ctrl.Result, error) {
		if site.Spec.Image == "web:1" {
			return ctrl.Result{}, nil
		}

		if meta.IsStatusConditionTrue(site.Status.Conditions, "Ready") {
			site.Status.Phase = "Migrating"
		}
		return ctrl.Result{}, keep.Waiting("Migrating", "the image has changed")
	})
}

// No single fault may make keep.Status store Ready=False without the fields that the work has set
// with it. The retry would not see the transition, and so would never set them.
func TestFaultsLoseNoFieldOfATransition(t *testing.T) {
	if testing.Short() {
		t.Skip("Explore needs a server of its own, and runs the steps once for each fault")
	}
	t.Parallel()

	site := &Site{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "blog"}, Spec: SiteSpec{Image: "web:1"}}
	hasPhase := func(ctx context.Context, c client.Client) error {
		var stored Site
		err := c.Get(ctx, client.ObjectKeyFromObject(site), &stored)
		if err == nil && stored.Status.Phase != "Migrating" {
			return fmt.Errorf("got the status %+v, want the phase Migrating", stored.Status)
		}
		return err
	}

	fault.Explore(t, &envtest.Environment{CRDDirectoryPaths: []string{"testdata"}}, fault.Scenario{
		Options: ctrl.Options{Scheme: scheme},
		Setup: func(mgr ctrl.Manager) error {
			r := reconcile.AsReconciler(mgr.GetClient(), outageRecorder{mgr.GetClient()})
			return ctrl.NewControllerManagedBy(mgr).For(&Site{}, builder.IgnoreOwnStatus).Complete(r)
		},
		Steps: []fault.Step{fault.Create(site), fault.Patch(site, `{"spec":{"image":"web:2"}}`)},
		Check: hasPhase,
	})
}
