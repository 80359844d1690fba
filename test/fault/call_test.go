// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"slices"
	"testing"
)

// A plan is one fault to inject at one request. Calls to an external system may differ although
// they have the same name and result, so repeated calls get plans of their own.
func TestEachCallGetsFaults(t *testing.T) {
	runWithThreeCalls := func() *run {
		const process = 1
		recorded := newTraffic(plan{})
		for range 3 {
			sent, _ := recorded.beginCall(t.Context(), call{name: "Exec"}, process)
			recorded.endCall(sent, "ok", "")
		}
		return &run{traffic: recorded, exploration: &exploration{}}
	}

	// Plans are derived from two runs without a fault.
	plans, _ := plansFor(runWithThreeCalls(), runWithThreeCalls())

	for _, want := range []plan{
		{fault: serverErrorStored, place: "Exec #1 of step 0"},
		{fault: serverError, place: "Exec #3 of step 0"},
	} {
		if !slices.Contains(plans, want) {
			t.Errorf("got the plans %q, want %q among them", plans, want)
		}
	}
}
