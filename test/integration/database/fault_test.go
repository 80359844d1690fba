// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"flag"
	"testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/test/fault"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var plans = flag.Int("plans", 6, "how many plans TestFaults tries; 0 means all")

// TestFaults creates, changes and deletes a Database. Explore runs these steps once without faults,
// and then once for each plan: a fault, such as a crash or a lost response, at one request. Each
// run must end with the same objects as the first. A failure prints the command that repeats its
// plan. To cover more, add a step. See also docs/faults.md.
func TestFaults(t *testing.T) {
	harness.Need(t, harness.Snapshots)
	t.Parallel()
	db := newDatabase("default")

	fault.Explore(t, newEnvironment(), fault.Scenario{
		Options: ctrl.Options{Scheme: scheme},
		Setup:   reconciler.SetUp,
		Plans:   *plans,
		Steps: []fault.Step{
			fault.Create(storageClass()),
			fault.Create(db),
			fault.Patch(db, `{"spec":{"image":"shop:2","storage":"2Gi","maxReplicas":3}}`),
			fault.Delete(db),
		},
	})
}
