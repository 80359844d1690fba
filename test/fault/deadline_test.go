// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Shortly before go test's -timeout, Explore gives up and says what it was doing.
func TestWaitsEndBeforeTheDeadline(t *testing.T) {
	env := server(t)
	clean, err := env.Snapshot(t.Context())
	harness.Must(t, err)

	// Explore runs a scenario twice without a fault, and then once for each planned fault.
	const notIdle = "did not become idle within 0s"
	tests := []struct {
		name           string
		outOfTimeInRun int
		wantInFailure  []string
	}{{
		name: "before the start", outOfTimeInRun: 0,
		wantInFailure: []string{"no plan is tried", "raise -timeout"},
	}, {
		name: "without a fault", outOfTimeInRun: 1,
		wantInFailure: []string{"without any fault", notIdle, "raise -timeout"},
	}, {
		name: "in a plan", outOfTimeInRun: 3,
		wantInFailure: []string{"it may show no bug", firstStatusUpdate, notIdle, "no time is left for 1 plans"},
	}}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			t.Setenv(planVariable, serverError+firstStatusUpdate) // Try only this fault.
			// A LateTest can pretend that its deadline is near, and records failures.
			lateTest := &harness.LateTest{T: t}
			lateTest.Late.Store(tc.outOfTimeInRun == 0)
			currentRun := 0
			runOutOfTime := func(context.Context, client.Client) error {
				lateTest.Late.Store(currentRun == tc.outOfTimeInRun)
				return nil
			}
			scenario := newAppScenario(childThenReady, runOutOfTime)
			scenario.Reset = func() { currentRun++ }

			lateTest.WantFailure(func() { Explore(lateTest, env, scenario) }, tc.wantInFailure...)

			// Explore may have had too little time to clean up the shared server.
			harness.Must(t, env.Restore(t.Context(), clean))
		})
	}
}
