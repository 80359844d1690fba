// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

// This file is the example of docs/scaling.md. It runs an ordinary reconciler in eight shards until
// ctx ends. TestShardsRunAnOrdinaryReconciler tests it.

import (
	"context"

	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/manager/shards"
)

func runWithShards(ctx context.Context, config *rest.Config, options ctrl.Options) error {
	setup := func(shard ctrl.Manager) error {
		r := &patterns.TokenReconciler{Client: shard.GetClient(), Clock: clock.RealClock{}}
		return r.SetupWithManager(shard)
	}
	mgr, err := shards.NewManager(config, options, shards.Options{Count: 8, Setup: setup})
	if err != nil {
		return err
	}
	return mgr.Start(ctx)
}
