// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestPastAndCurrentFailures(t *testing.T) {
	const (
		has     = notReady + "it has "
		earlier = `, lastTransitionTime: "2026-01-01T09:00:00Z"`
		later   = `, lastTransitionTime: "2026-01-01T10:00:00Z"`
		stale   = ", observedGeneration: 1"
		success = "ReconcileSuccess=True"
	)
	for status, want := range map[string]string{
		conditionList("error=True", "ready=True"):                                  "Ready",
		"state: ready, " + conditionList("ready=True"+earlier, "error=True"+later): "Ready",
		"state: error, " + conditionList("ready=True", "error=True"):               notReady + "its state is error",
		conditionList("error=True", "ready=False"):                                 has + "error=True",
		conditionList("error=True", "ready=True"+stale):                            has + "error=True",

		conditionList("ready=True"+later, "error=True"+earlier):                           "Ready",
		conditionList("ready=True"+earlier, "error=True"+later):                           has + "error=True",
		"state: initializing, " + conditionList("ready=True"+earlier, "error=True"+later): has + "error=True",

		// KubeRay keeps its state during a failure.
		"state: ready, " + conditionList("ReplicaFailure=True"): has + "ReplicaFailure=True",
		"phase: Ready, " + conditionList("ReplicaFailure=True"): has + "ReplicaFailure=True",

		conditionList(success+later, "ReconcileError=True"+earlier):    "Ready",
		conditionList(success+later, "ReconcileFailed=True"+earlier):   "Ready",
		conditionList(success+earlier, "ReconcileError=True"+later):    has + "ReconcileError=True",
		conditionList(success+stale, "ReconcileError=True"):            has + "ReconcileError=True",
		conditionList("ReconcileSuccess=False", "ReconcileError=True"): has + "ReconcileError=True",
		conditionList(success+later, "Degraded=True"+earlier):          has + "Degraded=True",

		conditionList("ZtunnelAccepted=False"):                   "Ready",
		conditionList("ZtunnelAccepted=False", "Accepted=False"): has + "Accepted=False",
	} {
		expect.Equal(t, status, verdictOf(storedAsWeb(t, aBroker, "", status)), want)
	}
}

func TestOldGenerationWithoutAResult(t *testing.T) {
	const (
		old    = `observedGeneration: "1", `
		unseen = notReady + "its controller has not seen the last change"
	)
	for name, test := range map[string]struct {
		status string
		rule   keep.Rule
		want   string
	}{
		"Istio":             {old, "", "Ready"},
		"Argo Rollout":      {old + "phase: Healthy", "", unseen},
		"state":             {old + "state: Running", "", unseen},
		"number":            {"observedGeneration: 1", "", unseen},
		"Stalled":           {old + conditionList("Stalled=True"), "", unseen},
		"undated condition": {old + conditionList("Up=True"), keep.ReadyWhen("Up"), unseen},
		"old condition":     {old + conditionList("Up=True, observedGeneration: 1"), keep.ReadyWhen("Up"), unseen},
		"current condition": {old + conditionList("Up=True, observedGeneration: 2"), keep.ReadyWhen("Up"), "Ready"},
	} {
		child := keep.With(storedAsWeb(t, aBroker, "", test.status), test.rule)
		expect.Equal(t, name, verdictOf(child), test.want)
	}
}
