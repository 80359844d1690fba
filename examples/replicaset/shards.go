// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"

	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/manager/shards"
)

// runShards is used instead of run when several replicas of the operator share the work.
//
// The namespaces are divided into shards. For each shard that this replica acquires, the outer
// manager creates an inner manager with its own cache and passes it to addController. Health probes
// and webhooks belong to the outer manager.
func runShards(ctx context.Context, cfg *config) error {
	mgr, err := shards.NewManager(cfg.rest, cfg.options, shards.Options{
		Count: cfg.shards,
		Setup: addController,
	})
	if err != nil {
		return err
	}

	// No readiness check is needed for the caches, because each shard waits for its own to sync.
	err = mgr.AddHealthzCheck("ping", healthz.Ping)
	if err != nil {
		return err
	}

	// The webhooks read from the API server, because they are called for the pods of all shards and
	// this replica doesn't cache all of their ReplicaSets.
	err = addWebhooks(mgr, mgr.GetAPIReader(), cfg)
	if err != nil {
		return err
	}

	err = prepareCluster(ctx, mgr, cfg)
	if err != nil {
		return err
	}

	return mgr.Start(ctx)
}
