// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"slices"
	"testing"
)

func TestEachCallGetsFaults(t *testing.T) {
	runWith := func(calls int) *run {
		r := &run{traffic: newTraffic(plan{}), exploration: &exploration{}}
		for range calls {
			sent, _ := r.traffic.beginCall(t.Context(), call{name: "Exec"}, 1)
			r.traffic.endCall(sent, "ok", "")
		}
		return r
	}
	plans, _ := plansFor(runWith(3), runWith(3))
	for _, want := range []plan{{serverError, "Exec #3 of step 0"}, {serverErrorStored, "Exec #1 of step 0"}} {
		if !slices.Contains(plans, want) {
			t.Errorf("%q is not tried", want)
		}
	}
}
