// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A plan that cannot be run ends the exploration, but the bugs that were found before are reported.
func TestFindingsSurviveAnError(t *testing.T) {
	t.Parallel()
	// Runs 1, 2 and 4 have no fault.
	const firstPlan, firstPlanAgain, secondPlan = 3, 5, 6
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	currentRun := 0
	scenario := newAppScenario(childThenReady)
	scenario.Reset = func() {
		currentRun++
		if currentRun == secondPlan {
			cancel()
		}
	}
	scenario.Check = func(context.Context, client.Client) error {
		if currentRun == firstPlan || currentRun == firstPlanAgain {
			return errors.New("two disks")
		}
		return nil
	}

	result, err := explore(ctx, server(t), scenario, options{say: silent})

	expect.Contains(t, "error", fmt.Sprint(err), context.Canceled.Error())
	if result == nil {
		t.Fatal("got no report, want one with the finding of the first plan")
	}
	wantFindings(t, result, 1)
	expect.Equal(t, "problem", result.findings[0].problem.text, "Check failed: two disks")
}

// go test passes if -run matches nothing, so the printed command must fit any name.
func TestCommandOfAFindingIsQuoted(t *testing.T) {
	found := finding{plan: plan{fault: restarted, place: "the user's call"}, problem: &problem{}}

	text := found.describe("TestFaults/it's_(a+b)")

	const want = `WHERRY_FAULT='restart: the user'\''s call' go test -count=1 -run '^TestFaults$/^it'\''s_\(a\+b\)$' .`
	expect.Contains(t, "finding", text, want)
}
