// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Some controllers leave outdated information in a status. keep.Ready must not wait forever because
// of it. The objects in these tests are custom resources at generation 2, with a status in YAML.

// Fields to append to a condition.
const (
	earlier       = `, lastTransitionTime: "2026-01-01T09:00:00Z"`
	later         = `, lastTransitionTime: "2026-01-01T10:00:00Z"`
	oldGeneration = ", observedGeneration: 1"
)

// A lower-case ready=True shows that a failure is over. A later failure also needs "state: ready".
// A success can override a guessed failure, because some controllers leave past failures in their
// conditions after they recover.
func TestPastAndCurrentFailures(t *testing.T) {
	hasError := notReady("it has error=True")
	laterError := conditionsYAML("ready=True"+earlier, "error=True"+later)
	checkReadiness(t, customKind, "shop", readinessCases{
		"ready, no times": {status: conditionsYAML("error=True", "ready=True"), want: isReady},
		"ready is False":  {status: conditionsYAML("error=True", "ready=False"), want: hasError},
		"ready is old":    {status: conditionsYAML("error=True", "ready=True"+oldGeneration), want: hasError},
		"earlier error":   {status: conditionsYAML("ready=True"+later, "error=True"+earlier), want: isReady},

		"later error":              {status: laterError, want: hasError},
		"later error, state ready": {status: "state: ready, " + laterError, want: isReady},
		"later error, other state": {status: "state: initializing, " + laterError, want: hasError},
		"the state is an error": {
			status: "state: error, " + conditionsYAML("ready=True", "error=True"),
			want:   notReady("its state is error"),
		},

		// A state or phase alone proves nothing: KubeRay keeps its state during a failure.
		"only the state is ready": {
			status: "state: ready, " + conditionsYAML("ReplicaFailure=True"),
			want:   notReady("it has ReplicaFailure=True"),
		},
		"only the phase is ready": {
			status: "phase: Ready, " + conditionsYAML("ReplicaFailure=True"),
			want:   notReady("it has ReplicaFailure=True"),
		},
	})
}

// A current ReconcileSuccess=True overrules earlier failures whose type begins with Reconcile.
func TestReconcileSuccessEndsAFailure(t *testing.T) {
	const success, failure = "ReconcileSuccess=True", "ReconcileError=True"
	stillFails := notReady("it has " + failure)
	checkReadiness(t, customKind, "shop", readinessCases{
		"earlier error": {status: conditionsYAML(success+later, failure+earlier), want: isReady},
		"later error":   {status: conditionsYAML(success+earlier, failure+later), want: stillFails},
		"old success":   {status: conditionsYAML(success+oldGeneration, failure), want: stillFails},
		"no success":    {status: conditionsYAML("ReconcileSuccess=False", failure), want: stillFails},
		"earlier ReconcileFailed": {
			status: conditionsYAML(success+later, "ReconcileFailed=True"+earlier),
			want:   isReady,
		},
		"unrelated failure": {
			status: conditionsYAML(success+later, "Degraded=True"+earlier),
			want:   notReady("it has Degraded=True"),
		},
	}, keep.NoStatus) // ReconcileSuccess is no sign of readiness
}

// Istio writes observedGeneration as a string, and does not keep it up to date. So an old string
// counts only if the status reports a result that has no current generation of its own.
func TestOldGenerationWithoutAResult(t *testing.T) {
	const oldString = `observedGeneration: "1", `
	whenUp := keep.ReadyWhen("Up")
	tests := map[string]struct {
		status string
		rule   keep.Rule
		want   readiness
	}{
		"no result": {status: oldString, rule: keep.NoStatus, want: isReady},
		"a number":  {status: "observedGeneration: 1", want: isOutdated},
		"a phase":   {status: oldString + "phase: Healthy", want: isOutdated}, // as in an Argo Rollout
		"a state":   {status: oldString + "state: Running", want: isOutdated},
		"Stalled":   {status: oldString + conditionsYAML("Stalled=True"), want: isOutdated},
		"a condition without a generation": {
			status: oldString + conditionsYAML("Up=True"), rule: whenUp, want: isOutdated,
		},
		"an old condition": {
			status: oldString + conditionsYAML("Up=True, observedGeneration: 1"), rule: whenUp, want: isOutdated,
		},
		"a current condition": {
			status: oldString + conditionsYAML("Up=True, observedGeneration: 2"), rule: whenUp, want: isReady,
		},
	}
	for name, tc := range tests {
		child := keep.With(customResourceWithStatus(t, tc.status), tc.rule)

		expect.Equal(t, name, readinessOf(child), tc.want)
	}
}
