// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// With ReadyWhen, each named condition must be True for the current generation, which is 2 here.
// Ready and Available then count only if they are named, but Stalled always does.
func TestReadyWhen(t *testing.T) {
	const outdated = "has not seen the last change"
	tests := map[string]struct {
		readyWhen []string
		status    string
		wantErr   string // empty if the object is ready
	}{
		"no conditions": {
			readyWhen: []string{"Ready"},
			status:    "conditions: []",
			wantErr:   "the condition Ready is missing",
		},
		"current": {
			readyWhen: []string{"Ready"},
			status:    conditionsYAML("Ready=True, observedGeneration: 2"),
		},
		"types with dots are waited for": {
			readyWhen: []string{"status.example.com/Up", "db.Ready"},
			status:    "conditions: []",
			wantErr:   "the condition status.example.com/Up is missing",
		},
		"a reported type may look like a field": {
			readyWhen: []string{"status.up"},
			status:    conditionsYAML("status.up=True"),
		},
		"outdated": {
			readyWhen: []string{"Programmed"},
			status:    conditionsYAML("Programmed=True, observedGeneration: 1"),
			wantErr:   outdated,
		},
		"if it is missing, the other conditions are listed": {
			readyWhen: []string{"Ready"},
			status:    conditionsYAML("Accepted=True", "Bound=False"),
			wantErr:   "it has Accepted=True; Bound=False",
		},
		"that list includes messages": {
			readyWhen: []string{"Ready"},
			status:    conditionsYAML("NotReady=True, message: no brokers"),
			wantErr:   "Ready is missing; it has NotReady=True: no brokers",
		},
		"one of two is False": {
			readyWhen: []string{"Accepted", "Programmed"},
			status:    conditionsYAML("Accepted=True", "Programmed=False, message: no address"),
			wantErr:   "is not ready: no address",
		},
		"one of two is outdated": {
			readyWhen: []string{"Accepted", "Ready"},
			status:    conditionsYAML("Accepted=True", "Ready=True, observedGeneration: 1"),
			wantErr:   outdated,
		},
		"Ready=False is ignored": {
			readyWhen: []string{"Accepted"},
			status:    conditionsYAML("Accepted=True", "Ready=False"),
		},
		"an outdated Ready is ignored": {
			readyWhen: []string{"Accepted"},
			status:    conditionsYAML("Accepted=True", "Ready=True, observedGeneration: 1"),
		},
		"an outdated Available is ignored": {
			readyWhen: []string{"Accepted"},
			status:    conditionsYAML("Accepted=True", "Available=False, observedGeneration: 1"),
		},
		"Stalled": {
			readyWhen: []string{"Accepted"},
			status:    conditionsYAML("Accepted=True", "Stalled=True, message: no class"),
			wantErr:   "has failed: no class",
		},
		"Stalled in an outdated status": {
			readyWhen: []string{"Ready"},
			status:    conditionsYAML("Ready=False, observedGeneration: 1", "Stalled=True"),
			wantErr:   outdated,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			child := keep.With(customResourceWithStatus(t, tc.status))
			for _, condition := range tc.readyWhen {
				child = keep.With(child, keep.ReadyWhen(condition))
			}

			err := keep.Ready(child)

			if tc.wantErr == "" {
				keeptest.Must(t, err)
			} else {
				keeptest.WantError(t, err, tc.wantErr)
			}
		})
	}
}

func TestReadyWhenNeedsAConditionName(t *testing.T) {
	err := keep.Ready(keep.With(keeptest.ConfigMap("home"), keep.ReadyWhen("")))

	keeptest.WantError(t, err, "is not a rule")
}

// Without the rule, Ready would guess from these statuses that the object has failed.
func TestReadyWhenReplacesTheGuesses(t *testing.T) {
	for _, status := range []string{
		"phase: Failed, " + conditionsYAML("Serving=True"),
		conditionsYAML("Serving=True", "Degraded=True", "Synced=False, reason: ReconcileError"),
	} {
		child := keep.With(customResourceWithStatus(t, status), keep.ReadyWhen("Serving"))

		expect.ErrorIs(t, status, keep.Ready(child), nil)
	}
}

func TestReadyWhenAField(t *testing.T) {
	isUsable, runs := keep.ReadyWhen("status.readyToUse=true"), keep.ReadyWhen("status.phase=Running|Succeeded")
	tests := map[string]struct {
		status string
		rules  []keep.Rule
		want   readiness
	}{
		"a flag":           {"readyToUse: true", []keep.Rule{isUsable}, isReady},
		"the second value": {"phase: Succeeded", []keep.Rule{runs}, isReady},
		"a large number":   {"shards: {size: 20000000}", []keep.Rule{keep.ReadyWhen("status.shards.size=20000000")}, isReady},
		"an equals sign":   {`selector: "a=b"`, []keep.Rule{keep.ReadyWhen("status.selector=a=b")}, isReady},
		"other signs":      {"phase: Running, healthy: false", []keep.Rule{runs}, isReady},
		"with a condition": {"phase: Running, " + conditionsYAML("Up=True"), []keep.Rule{runs, keep.ReadyWhen("Up")}, isReady},

		"another value": {"readyToUse: false", []keep.Rule{isUsable}, notReady("its status.readyToUse is false instead of true")},
		"another case":  {"phase: running", []keep.Rule{runs}, notReady("its status.phase is running instead of Running or Succeeded")},
		"no status":     {"", []keep.Rule{runs}, notReady("it has no status.phase")},
		"one of two":    {"phase: Running", []keep.Rule{runs, isUsable}, notReady("it has no status.readyToUse")},
		"no condition":  {"phase: Running", []keep.Rule{runs, keep.ReadyWhen("Up")}, notReady("the condition Up is missing")},
		"outdated":      {"phase: Running, observedGeneration: 1", []keep.Rule{runs}, isOutdated},
		"Stalled":       {"phase: Running, " + conditionsYAML("Stalled=True, message: no class"), []keep.Rule{runs}, hasFailed("no class")},
	}
	for name, tc := range tests {
		child := keep.With(customResourceWithStatus(t, tc.status), tc.rules...)

		expect.Equal(t, name, readinessOf(child), tc.want)
		expect.Equal(t, name+" holds back a stage", holdsBackAStage(child), tc.want != isReady)
	}
}

// A rule that can never be met is an error, so that it does not look like an ordinary wait.
func TestReadyWhenRefusesAMalformedField(t *testing.T) {
	for _, rule := range []string{
		"Ready=True", ".status.phase=Up", "status..phase=Up", "status.phase=", "status.phase=Up|", "data.key=x",
		"status.phase", ".status.phase", "status.health.status",
	} {
		err := keep.Ready(keep.With(customResourceWithStatus(t, "phase: Up"), keep.ReadyWhen(rule)))

		keeptest.WantError(t, err, `as in "status.phase=Running|Succeeded"`)
	}

	typed := typedWithStatus(phaseStatus{Phase: "Up"})
	keeptest.Must(t, keep.Ready(keep.With(typed, keep.ReadyWhen("status.phase=Up"))))
	keeptest.WantError(t, keep.Ready(keep.With(typed, keep.ReadyWhen("status.phaze=Up"))), "its Go type has no field status.phaze")
}
