// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Many custom resources have no Ready condition, and report a failure in their own terms.
// keep.Ready guesses from the names in their status. All objects in these tests are at generation
// 2.

// wantForStatus checks the result of keep.Ready for a custom resource with a status in YAML.
func wantForStatus(t *testing.T, status string, want readiness) {
	t.Helper()
	expect.Equal(t, status, readinessOf(customResourceWithStatus(t, status)), want)
}

// wantGuess is like wantForStatus, but with the NoStatus rule, which requires no sign of readiness
// and so leaves the verdict to the guess.
func wantGuess(t *testing.T, status string, want readiness) {
	t.Helper()
	expect.Equal(t, status, readinessOf(keep.With(customResourceWithStatus(t, status), keep.NoStatus)), want)
}

// A condition signals a failure if a bad state is True, or a good state is False.
func TestFailuresUnderOtherNames(t *testing.T) {
	for _, condition := range []string{
		"NodeError=True", "Degraded=True", "Invalid=True", "InValid=True", "StorageHealthy=False",
		// "In" and "Un" do not negate these names.
		"SignInFailed=True", "PlugInError=True", "UnInstallFailed=True", "InstanceInZoneHealthy=False",
	} {
		wantForStatus(t, conditionsYAML(condition), notReady("it has "+condition))
	}

	for status, wantCause := range map[string]string{
		// The cause includes the message, or else the reason.
		conditionsYAML("DeployFailed=True, message: no such chart"): "DeployFailed=True: no such chart",
		conditionsYAML("NotReady=True, message: no brokers"):        "NotReady=True: no brokers",
		conditionsYAML("Synced=False, message: cannot decrypt"):     "Synced=False: cannot decrypt",
		conditionsYAML("SpecError=True, reason: BadSchedule"):       "SpecError=True: BadSchedule",
		conditionsYAML("Failed=True, observedGeneration: 2"):        "Failed=True",

		// The cause does not depend on the order of the conditions.
		conditionsYAML("Accepted=True", "Programmed=False"):  "Programmed=False",
		conditionsYAML("Accepted=False", "Programmed=False"): "Accepted=False",
		conditionsYAML("Programmed=False", "Accepted=False"): "Accepted=False",

		// Accepted counts only as the whole name.
		conditionsYAML("ZtunnelAccepted=False", "Accepted=False"): "Accepted=False",
	} {
		wantForStatus(t, status, notReady("it has "+wantCause))
	}
}

func TestConditionsThatSignalNoFailure(t *testing.T) {
	for name, conditions := range map[string][]string{
		"bad states are not True":    {"DeployFailed=False", "Degraded=Unknown", "Invalid=False"},
		"good states are not False":  {"Accepted=True", "Programmed=Unknown"},
		"negated bad states":         {"NoError=True", "PodsNotDegraded=True"},
		"negated good states":        {"NotHealthy=False", "Unhealthy=False", "NotReady=False"},
		"negated in CamelCase":       {"UnHealthy=False", "InValid=False"},
		"Accepted as a suffix":       {"ZtunnelAccepted=False"},
		"old generation":             {"Failed=True, observedGeneration: 1"},
		"old generation as a string": {`Accepted=False, observedGeneration: "1"`},
		"paused":                     {"Synced=False, reason: ReconcilePaused"},
		"overruled by Ready":         {"Ready=True", "Degraded=True", "Healthy=False"},
		"overruled by Available":     {"Available=True", "BackupFailed=True"},
	} {
		t.Run(name, func(t *testing.T) { wantGuess(t, conditionsYAML(conditions...), isReady) })
	}
}

const syncFailed = "Synced=False, reason: ReconcileError, message: access denied"

// Crossplane keeps Ready=True when it cannot apply a change, and reports that only in Synced.
func TestFailedSyncOverrulesReady(t *testing.T) {
	for synced, want := range map[string]readiness{
		syncFailed:                              notReady("it has Synced=False: access denied"),
		syncFailed + ", observedGeneration: 1":  isReady,
		"Synced=False, reason: ReconcilePaused": isReady,
		"Synced=False, reason: Pending":         isReady,
	} {
		wantForStatus(t, conditionsYAML("Ready=True", synced), want)
	}
}

func TestFailureInAPhaseOrState(t *testing.T) {
	for status, want := range map[string]readiness{
		"phase: Failed, message: out of memory": notReady("its phase is Failed: out of memory"),
		"state: ConfigError":                    notReady("its state is ConfigError"),
		"state: DEGRADED":                       notReady("its state is DEGRADED"),
		"phase: Failed, observedGeneration: 1":  isOutdated,

		"phase: Failed, " + conditionsYAML("Ready=True"): isReady,
		"phase: Pending, state: Creating":                isReady, // not failures
		"state: NO_ERROR":                                isReady, // negated
		"state: {code: 3}, phase: 2":                     isReady, // not strings
	} {
		wantGuess(t, status, want)
	}
}

func TestGuessHidesNoCertainCause(t *testing.T) {
	// Within one object, Ready and Stalled go first.
	wantForStatus(t, conditionsYAML("Ready=False, message: creating", syncFailed), notReady("creating"))
	wantForStatus(t, conditionsYAML("Stalled=True, message: no class", "Failed=True"), hasFailed("no class"))

	// So does another object that is certainly not ready.
	guessed := customResourceWithStatus(t, conditionsYAML("Degraded=True"))
	suspendedJob := objectAtGeneration2(t, jobKind, "suspend: true", "")
	failedPod := objectAtGeneration2(t, podKind, "", "phase: Failed")
	keeptest.WantError(t, keep.Ready(guessed, suspendedJob), "Job web is not ready")
	keeptest.WantError(t, keep.Ready(guessed, failedPod), "Pod web has failed")
}

// Some controllers write observedGeneration as a string, which may be a hash. It counts only if it
// is a decimal number that does not exceed the generation.
//
// An observedGeneration that is a string is ignored in two cases. One that is not a number or
// exceeds the generation is probably a hash, and Istio, whose status has no Ready, Available, phase
// or state, does not keep it up to date.
func TestObservedGenerationAsAString(t *testing.T) {
	for value, want := range map[string]readiness{
		"0": isOutdated,
		"1": isOutdated,
		"2": isReady,

		// These are ignored.
		"3": isReady, "5849476": isReady, "99999999999999999999": isReady,
		"7f9c": isReady, "": isReady, "-1": isReady, "1e0": isReady,
	} {
		observed := fmt.Sprintf("observedGeneration: %q", value)
		inStatus := observed + ", " + conditionsYAML("Available=True")
		inCondition := conditionsYAML("Available=True, " + observed)
		for _, status := range []string{inStatus, inCondition} {
			wantForStatus(t, status, want)

			withRule := keep.With(customResourceWithStatus(t, status), keep.ReadyWhen("Available"))
			expect.Equal(t, status+" with ReadyWhen", readinessOf(withRule), want)
		}
	}

	// A hash that looks like a high generation must not hide an outdated condition.
	outdatedReady := conditionsYAML("Ready=True, observedGeneration: 1")
	wantForStatus(t, `observedGeneration: "5849476", `+outdatedReady, isOutdated)
}
