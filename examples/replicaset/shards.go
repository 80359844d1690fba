// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"

	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/manager/shards"
)

// runShards takes the place of run if several replicas share the work.
//
// The namespaces are divided into shards. For each shard that this replica takes, the outer manager
// creates an inner one with its own cache, and passes it to addController. Health probes and
// webhooks belong to the outer manager.
func runShards(ctx context.Context, cfg *config) error {
	mgr, err := shards.NewManager(cfg.rest, cfg.options, shards.Options{
		Count: cfg.shards,
		Setup: addController,
	})
	if err != nil {
		return err
	}

	// There is no readiness check for a cache, because each shard waits for its own.
	err = mgr.AddHealthzCheck("ping", healthz.Ping)
	if err != nil {
		return err
	}

	// The webhooks are called for the pods of all shards. This replica does not cache all their
	// ReplicaSets, so the webhooks read from the API server.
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
