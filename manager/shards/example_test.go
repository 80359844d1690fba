// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"log"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager/shards"
)

// This operator divides its ConfigMaps into eight shards by namespace. With two replicas, each
// caches and reconciles four shards.
func ExampleNewManager() {
	// setup runs for each shard that this replica takes, so it creates a new reconciler each time.
	setup := func(shard ctrl.Manager) error {
		// The shard's client reads from a cache that has only the objects of this shard.
		c := shard.GetClient()
		reconciler := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			var cm corev1.ConfigMap
			if err := c.Get(ctx, req.NamespacedName, &cm); err != nil {
				return ctrl.Result{}, client.IgnoreNotFound(err)
			}

			ctrl.LoggerFrom(ctx).Info("Reconciling", "keys", len(cm.Data))
			return ctrl.Result{}, nil
		})
		return ctrl.NewControllerManagedBy(shard).For(&corev1.ConfigMap{}).Complete(reconciler)
	}

	// The names of the shards' Leases start with the LeaderElectionID.
	options := ctrl.Options{LeaderElectionID: "configmaps", LeaderElectionNamespace: "default"}
	mgr, err := shards.NewManager(ctrl.GetConfigOrDie(), options, shards.Options{Count: 8, Setup: setup})
	if err != nil {
		log.Fatal(err)
	}

	// Add webhooks and health checks to mgr, not to the shards.
	if err := mgr.Start(ctrl.SetupSignalHandler()); err != nil {
		log.Fatal(err)
	}
}
