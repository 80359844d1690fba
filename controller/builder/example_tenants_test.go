// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder_test

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
)

func runForTenants(
	ctx context.Context, config *rest.Config, options ctrl.Options, r reconcile.Reconciler,
) error {
	options.Cache = cache.Options{
		NamespaceSelector:       labels.SelectorFromSet(labels.Set{"managed": "yes"}),
		SkipForbiddenNamespaces: true,
	}
	mgr, err := ctrl.NewManager(config, options)
	if err != nil {
		return err
	}
	if err := mgr.AddHealthzCheck("stall", manager.StallCheck(mgr, 15*time.Minute)); err != nil {
		return err
	}
	err = ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).
		WithOptions(controller.Options{
			FairBy:                controller.ByNamespace,
			ReconciliationTimeout: time.Minute,
		}).
		Complete(r)
	if err != nil {
		return err
	}
	return mgr.Start(ctx)
}
