// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

const aBroker = "example.com/v1 Broker"

// conditionList returns the YAML for conditions such as "Ready=True" or "Synced=False, reason: X".
func conditionList(conditions ...string) string {
	var items []string
	for _, c := range conditions {
		head, rest, _ := strings.Cut(c, ",")
		name, status, _ := strings.Cut(head, "=")
		items = append(items, fmt.Sprintf("{type: %s, status: %q, %s}", name, status, rest))
	}
	return "conditions: [" + strings.Join(items, ", ") + "]"
}

func TestFailuresUnderOtherNames(t *testing.T) {
	const (
		has        = notReady + "it has "
		syncFailed = "Synced=False, reason: ReconcileError, message: access denied"
		unseen     = notReady + "its controller has not seen the last change"
	)
	for status, want := range map[string]string{
		conditionList("DeployFailed=True, message: no such chart"): has + "DeployFailed=True: no such chart",
		conditionList("SpecError=True, reason: BadSchedule"):       has + "SpecError=True: BadSchedule",
		conditionList("NodeError=True"):                            has + "NodeError=True",
		conditionList("Degraded=True"):                             has + "Degraded=True",
		conditionList("InValid=True"):                              has + "InValid=True",
		conditionList("SignInFailed=True"):                         has + "SignInFailed=True",
		conditionList("PlugInError=True"):                          has + "PlugInError=True",
		conditionList("UnInstallFailed=True"):                      has + "UnInstallFailed=True",
		conditionList("InstanceInZoneHealthy=False"):               has + "InstanceInZoneHealthy=False",
		conditionList("Invalid=True"):                              has + "Invalid=True",
		conditionList("NotReady=True, message: no brokers"):        has + "NotReady=True: no brokers",
		conditionList("Accepted=True", "Programmed=False"):         has + "Programmed=False",
		conditionList("Accepted=False", "Programmed=False"):        has + "Accepted=False",
		conditionList("Programmed=False", "Accepted=False"):        has + "Accepted=False",
		conditionList("StorageHealthy=False"):                      has + "StorageHealthy=False",
		conditionList("Synced=False, message: cannot decrypt"):     has + "Synced=False: cannot decrypt",
		conditionList("Failed=True, observedGeneration: 2"):        has + "Failed=True",

		conditionList("DeployFailed=False", "Degraded=Unknown", "Invalid=False"): "Ready",
		conditionList("Accepted=True", "Programmed=Unknown"):                     "Ready",
		conditionList("NoError=True", "PodsNotDegraded=True"):                    "Ready",
		conditionList("NotHealthy=False", "Unhealthy=False", "NotReady=False"):   "Ready",
		conditionList("UnHealthy=False", "InValid=False"):                        "Ready",
		conditionList("Failed=True, observedGeneration: 1"):                      "Ready",
		conditionList(`Accepted=False, observedGeneration: "1"`):                 "Ready",
		conditionList("Synced=False, reason: ReconcilePaused"):                   "Ready",
		conditionList("Ready=True", "Degraded=True", "Healthy=False"):            "Ready",
		conditionList("Available=True", "BackupFailed=True"):                     "Ready",

		conditionList("Ready=True", syncFailed):                              has + "Synced=False: access denied",
		conditionList("Ready=True", syncFailed+", observedGeneration: 1"):    "Ready",
		conditionList("Ready=True", "Synced=False, reason: ReconcilePaused"): "Ready",
		conditionList("Ready=True", "Synced=False, reason: Pending"):         "Ready",
		conditionList("Ready=False, message: creating", syncFailed):          notReady + "creating",
		conditionList("Stalled=True, message: no class", "Failed=True"):      childFailed + "no class",

		"phase: Failed, message: out of memory":         notReady + "its phase is Failed: out of memory",
		"state: ConfigError":                            notReady + "its state is ConfigError",
		"state: DEGRADED":                               notReady + "its state is DEGRADED",
		"phase: Failed, observedGeneration: 1":          unseen,
		"phase: Failed, " + conditionList("Ready=True"): "Ready",
		"phase: Pending, state: Creating":               "Ready",
		"state: NO_ERROR":                               "Ready",
		"state: {code: 3}, phase: 2":                    "Ready",
	} {
		if got := verdictOf(storedAsWeb(t, aBroker, "", status)); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", status, got, want)
		}
	}
}

func TestReadyWhenReplacesTheGuesses(t *testing.T) {
	for _, status := range []string{
		"phase: Failed, " + conditionList("Serving=True"),
		conditionList("Serving=True", "Degraded=True", "Synced=False, reason: ReconcileError"),
	} {
		must(t, keep.Ready(keep.With(storedAsWeb(t, aBroker, "", status), keep.ReadyWhen("Serving"))))
	}
}

func TestGuessHidesNoCertainCause(t *testing.T) {
	guessed := storedAsWeb(t, aBroker, "", "phase: Failed")
	wantError(t, keep.Ready(guessed, storedAsWeb(t, aJob, "suspend: true", "")), "Job web is not ready")
	wantError(t, keep.Ready(guessed, storedAsWeb(t, aPod, "", "phase: Failed")), "Pod web has failed")
}

func TestObservedGenerationAsAString(t *testing.T) {
	const unseen = notReady + "its controller has not seen the last change"
	for value, want := range map[string]string{
		`"1"`: unseen, `"0"`: unseen, `"2"`: "Ready", `"3"`: "Ready", `"5849476"`: "Ready",
		`"7f9c"`: "Ready", `""`: "Ready", `"-1"`: "Ready", `"1e0"`: "Ready", `"99999999999999999999"`: "Ready",
	} {
		field := "observedGeneration: " + value
		for _, status := range []string{field + ", " + conditionList("Available=True"), conditionList("Available=True, " + field)} {
			obj := storedAsWeb(t, aBroker, "", status)
			for _, child := range []client.Object{obj, keep.With(obj, keep.ReadyWhen("Available"))} {
				if got := verdictOf(child); got != want {
					t.Errorf("%s, as %T:\ngot  %s\nwant %s", status, child, got, want)
				}
			}
		}
	}

	hashed := storedAsWeb(t, aBroker, "", `observedGeneration: "5849476", `+conditionList("Ready=True, observedGeneration: 1"))
	if got := verdictOf(hashed); got != unseen {
		t.Errorf("a hash of digits hides an outdated condition:\ngot  %s\nwant %s", got, unseen)
	}
}

func TestEntriesThatARouteHasLeftBehind(t *testing.T) {
	const (
		rejects = notReady + "Gateway shop/own reports Accepted=False: No listener allows it"
		silent  = notReady + "Gateway shop/own has not reported Accepted; if that lasts, check that it exists and has a controller"
		never   = -1 // the entry has no observedGeneration
	)
	entry := func(ref string, generation int, condition string) string {
		if generation == never {
			return "{parentRef: " + ref + ", conditions: [{" + condition + "}]}"
		}
		return parentEntry(ref, generation, condition)
	}
	check := func(ref, want, wantWithRule string, entries ...string) {
		t.Helper()
		status := "parents: [" + strings.Join(entries, ", ") + "]"
		route := storedAsWeb(t, "gateway.networking.k8s.io/v1 HTTPRoute", "parentRefs: ["+ref+"]", status)
		if got := verdictOf(route); got != want {
			t.Errorf("%s with %s:\ngot  %s\nwant %s", ref, status, got, want)
		}
		if got := verdictOf(keep.With(route, keep.ReadyWhen("Accepted"))); got != wantWithRule {
			t.Errorf("%s with %s, and ReadyWhen:\ngot  %s\nwant %s", ref, status, got, wantWithRule)
		}
	}

	const plain, https, other = "{name: own}", "{name: own, sectionName: https}", "{name: other}"
	for _, move := range []struct{ from, to string }{
		{"{name: own, sectionName: http}", https}, {"{name: own, port: 80}", "{name: own, port: 443}"},
		{plain, https}, {https, plain}, {other, plain},
	} {
		for _, generation := range []int{1, never} {
			for _, old := range []string{routeAccepted, routeRejected} {
				left := entry(move.from, generation, old)
				check(move.to, "Ready", "Ready", left, entry(move.to, 2, routeAccepted))
				check(move.to, rejects, rejects, left, entry(move.to, 2, routeRejected))
			}
		}
		check(move.to, "Ready", silent, entry(move.from, 1, routeAccepted))
	}

	check(plain, "Ready", silent, entry(other, never, routeRejected))
	check(https, rejects, rejects, entry(plain, 2, routeAccepted), entry(https, 2, routeRejected))
	check(https, "Ready", "Ready", entry(plain, 2, routeAccepted)) // its controller leaves out the listener
	check(https, rejects, rejects, entry(plain, never, routeRejected))
	check(plain, "Ready", rejects, entry(other, 2, routeAccepted), entry(plain, 2, routeRejected)) // a default Gateway
}
