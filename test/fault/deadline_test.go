// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func TestWaitsEndBeforeTheDeadline(t *testing.T) {
	env := server(t)
	clean, err := env.Snapshot(t.Context())
	harness.Must(t, err)

	const unrest = "did not become idle within 0s"
	for _, c := range []struct {
		name    string
		lastRun int
		want    []string
	}{
		{"before the start", 0, []string{"no plan is tried", "raise -timeout"}},
		{"without a fault", 1, []string{"without any fault", unrest, "raise -timeout"}},
		{"in a plan", 3, []string{"it may show no bug", firstStatus, unrest, "no time is left for 1 plans"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv(planVariable, serverError+firstStatus)
			late, runs := &harness.LateTest{T: t}, 0
			late.Late.Store(c.lastRun == 0)
			s := scenarioOf(childThenReady, func(context.Context, client.Client) error {
				late.Late.Store(runs == c.lastRun)
				return nil
			})
			s.Reset = func() { runs++ }

			late.WantFailure(func() { Explore(late, env, s) }, c.want...)
			harness.Must(t, env.Restore(t.Context(), clean)) // Explore may have had too little time for that
		})
	}
}
