// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"testing"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A reconciler needs no change to run in shards: under the example of docs/scaling.md, a Token
// becomes ready as it does under a plain manager.
func TestShardsRunAnOrdinaryReconciler(t *testing.T) {
	t.Parallel()
	token, _ := createDailyToken(t)
	options := optionsFor(token.Namespace)
	options.Metrics.BindAddress = "0"
	options.LeaderElectionID = "tokens" // shards are assigned through Leases
	options.LeaderElectionNamespace = token.Namespace

	done := make(chan error, 1)
	go func() { done <- runWithShards(t.Context(), env.Config, options) }()
	t.Cleanup(func() { harness.Must(t, <-done) })

	awaitReadyReason(t, token, &token.Status.Conditions, "Reconciled")
}
