// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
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

// managerWithFault returns a manager that injects a fault into the first call named Exec.
func managerWithFault(t *testing.T, fault string) *observedManager {
	p := &process{}
	p.ctx, p.end = context.WithCancel(t.Context())
	return &observedManager{process: p, traffic: newTraffic(plan{fault: fault, place: "Exec #1 of step 0"})}
}

// A fault decides both whether a call reaches the outside system and what the controller gets.
// The report shows both.
func TestResultOfACallWithAFault(t *testing.T) {
	const timedOut, ended = "fault: the call timed out", "the process has ended"
	tests := map[string]struct {
		wantSent, wantHeld bool
		wantErr            string
		wantAnswer         string
	}{
		endsBefore:    {wantErr: ended, wantAnswer: "not sent, but the process has ended"},
		endsAfter:     {wantSent: true, wantErr: ended, wantAnswer: "ok, but the process has ended"},
		leaderChanges: {wantHeld: true, wantErr: ended, wantAnswer: "on its way, but the process has ended"},
		timeoutUnsent: {wantErr: timedOut, wantAnswer: "not sent, but the call timed out"},
		timeoutStored: {wantSent: true, wantErr: timedOut, wantAnswer: "ok, but the call timed out"},
		arrivesLate:   {wantHeld: true, wantErr: timedOut, wantAnswer: "on its way, but the call timed out"},
		tooMany:       {wantErr: "fault: Too Many Requests", wantAnswer: "not sent, but the caller gets 429"},
		serverError:   {wantErr: "fault: Internal Server Error", wantAnswer: "not sent, but the caller gets 500"},
		serverErrorStored: {
			wantSent: true, wantErr: "fault: Internal Server Error", wantAnswer: "ok, but the caller gets 500",
		},
	}
	for fault, tc := range tests {
		t.Run(fault, func(t *testing.T) {
			mgr := managerWithFault(t, fault)
			sent := false

			result, err := Call(t.Context(), mgr, "Exec", func(context.Context) (string, error) {
				sent = true
				return "the real result", nil
			})

			expect.Equal(t, "result", result, "")
			expect.Equal(t, "error", fmt.Sprint(err), tc.wantErr)
			expect.Equal(t, "sent", sent, tc.wantSent)
			expect.Equal(t, "held", mgr.traffic.takeHeldCall() != nil, tc.wantHeld)
			expect.Equal(t, "process ended", mgr.process.ctx.Err() != nil, tc.wantErr == ended)
			expect.Equal(t, "answer in the report", mgr.traffic.requests[0].answer, faultMark+tc.wantAnswer)
		})
	}
}

// Without a fault, the controller gets the call's own result, even together with an error.
func TestResultOfACallWithoutAFault(t *testing.T) {
	mgr := managerWithFault(t, timeoutUnsent)
	errFull := errors.New("the disk is full")

	result, err := Call(t.Context(), mgr, "Write", func(context.Context) (int, error) { return 3, errFull })

	expect.Equal(t, "result", result, 3)
	expect.ErrorIs(t, "error", err, errFull)
	expect.Equal(t, "answer in the report", mgr.traffic.requests[0].answer, "the disk is full")
}

// A plan that was written by hand can name a fault that only a write or a step can have. The
// failure must point to the plan, or it would look like a bug in the reconciler.
func TestFaultThatACallCannotHave(t *testing.T) {
	mgr := managerWithFault(t, conflict)
	defer func() {
		want := `an outside call cannot have the fault "conflict for"; copy WHERRY_FAULT from a report`
		expect.Equal(t, "panic", fmt.Sprint(recover()), want)
	}()

	_, err := Call(t.Context(), mgr, "Exec", func(context.Context) (int, error) { return 0, nil })

	t.Errorf("Call returned the error %v, want a panic", err)
}
