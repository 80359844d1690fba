// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"k8s.io/client-go/tools/cache"
	"k8s.io/kubernetes/pkg/controller/clusterroleaggregation"
)

// startRoleAggregation starts the controller that fills in the rules of aggregated ClusterRoles,
// such as "edit".
func startRoleAggregation(s *Set) error {
	roles := s.shared.Rbac().V1().ClusterRoles()
	c := clusterroleaggregation.NewClusterRoleAggregation(s.ctx, roles, s.client.RbacV1())
	synced := roles.Informer().HasSyncedChecker()

	s.running.Go(func() {
		// Wait for the informer here, so that Run finds it already synced. Run would poll for it only
		// every 100 ms, and that delay matters because cluster startup waits for these roles.
		cache.WaitFor(s.ctx, "", synced)
		c.Run(s.ctx, workers)
	})
	return nil
}
