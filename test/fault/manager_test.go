// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// A controller is busy while it has work, but polls that change nothing are not work. Otherwise a
// step of a controller that polls would never end.
func TestBusyController(t *testing.T) {
	const reconciling, queued = "controller app is reconciling one", "controller app has objects in its queue"
	now := time.Now()
	lastChange := now.Add(-24 * time.Hour)
	// The poll usually takes an hour, so that the speed of the machine does not matter.
	polls := []debugpage.Run{{Count: 2, Last: now.Add(-time.Minute), Took: metav1.Duration{Duration: time.Hour}}}
	overdue := now.Add(-time.Second)

	tests := map[string]struct {
		object debugpage.Object
		ready  int
		want   string
	}{
		"idle":          {},
		"running":       {object: debugpage.Object{RunningSince: now}, want: reconciling},
		"queued":        {ready: 1, want: queued},
		"running poll":  {object: debugpage.Object{Runs: polls, NextRun: overdue, RunningSince: now}},
		"queued poll":   {object: debugpage.Object{Runs: polls, NextRun: overdue}, ready: 1},
		"behind a poll": {object: debugpage.Object{Runs: polls, NextRun: overdue}, ready: 2, want: queued},
		"poll that hangs": {
			object: debugpage.Object{Runs: polls, NextRun: overdue, RunningSince: now.Add(-3 * time.Hour)},
			want:   reconciling,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			tc.object.Name = "one"
			var got activity

			got.add(debugpage.Controller{Name: "app", Ready: map[int]int{0: tc.ready}, Objects: []debugpage.Object{tc.object}}, lastChange)

			expect.Equal(t, "busy", got.busy, tc.want)
		})
	}
}

// Only the error of the latest run counts, except that a panic is never forgotten.
func TestErrorsOfAController(t *testing.T) {
	failed := debugpage.Run{Result: "error", Error: "no disk"}
	gaveUp := debugpage.Run{Result: controller.Terminal.Name, Error: "bad size"}
	panicked := debugpage.Run{Result: "panic", Error: "nil map"}
	done := debugpage.Run{Result: "done"}

	tests := map[string]struct {
		runs                                    []debugpage.Run
		nextRun                                 time.Time
		wantFailing, wantTerminal, wantPanicked string
	}{
		"retried":               {runs: []debugpage.Run{done, failed}, wantFailing: "no disk"},
		"recovered":             {runs: []debugpage.Run{failed, gaveUp, done}},
		"terminal with a timer": {runs: []debugpage.Run{gaveUp}, nextRun: time.Now(), wantTerminal: "bad size"},
		"earlier panic":         {runs: []debugpage.Run{panicked, done}, wantPanicked: "nil map"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var got activity

			got.add(debugpage.Controller{Objects: []debugpage.Object{{Runs: tc.runs, NextRun: tc.nextRun}}}, time.Now())

			expect.Equal(t, "failing", got.failing, tc.wantFailing)
			expect.Equal(t, "terminal", got.terminal, tc.wantTerminal)
			expect.Equal(t, "panicked", got.panicked, tc.wantPanicked)
		})
	}
}
