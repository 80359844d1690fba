// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"testing"
	"time"

	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
)

// wentOnBusy is the warning of a check that has not stopped for a busy operator.
const wentOnBusy = "^was checked while the operator was never idle"

// An operator that is never idle because it polls other objects gets all variants, as long as each
// has its turn in the queue and the test has the time.
func TestPolledObjects(t *testing.T) {
	const stopped = "^stopped CheckSpecs early: the operator is never idle.* other objects of this kind"
	const lastVariantPanics = "^with spec.protected=true: site.go:7"
	panicsWithoutStatus := func(o *scriptedOperator, s *site) error {
		if isProtected(s) {
			return panics(o, s)
		}
		return nil
	}
	isProtectedAndReported := func(s *site) bool {
		return isProtected(s) && hasStatus(s) && s.Status.Conditions[0].ObservedGeneration == s.Generation
	}

	runCases(t, checkSpecs, []verdictCase{
		{name: "a panic", script: script{reconcile: when(isProtected, panics), polledSites: 30}, wantFailure: lastVariantPanics},
		{name: "a panic without a status", script: script{reconcile: panicsWithoutStatus, polledSites: 30}, wantFailure: lastVariantPanics},
		{
			name:        "a panic in the reconcile after the one that reports Ready",
			script:      script{reconcile: inOrder(when(isProtectedAndReported, panics), requeuesAfter(0)), polledSites: 30},
			wantFailure: lastVariantPanics,
		},
		{
			name:         "the queue is longer than a wait",
			script:       script{polledSites: subject.LongWait + 10},
			wantWarnings: []string{stopped},
		},
		{
			name:         "go test would time out",
			script:       script{polledSites: 30},
			before:       goTestTimesOutIn(time.Minute),
			wantWarnings: []string{stopped},
		},
		{
			name:         "the status shows that the variant was not reconciled",
			script:       script{ignores: isVariant, polledSites: 30},
			wantWarnings: []string{stopped},
			wantNote:     "tried 1 of 4 ",
		},
		{
			name:        "a panic, after a loop of another object",
			script:      script{reconcile: when(isProtected, panics), polledSites: 30},
			before:      func(o *scriptedOperator) { o.loops = []operatorlog.Loop{{Object: "default/other-1"}} },
			wantFailure: lastVariantPanics,
		},
		{
			name:         "a loop that is not logged",
			script:       script{reconcile: inOrder(deploy, requeuesAfter(0)), polledSites: 1},
			wantWarnings: []string{wentOnBusy},
		},
		{name: "a correct operator", script: script{polledSites: 30}, wantWarnings: []string{wentOnBusy}, wantNote: triedAll},
		{
			name:     "the other object is not polled",
			before:   func(o *scriptedOperator) { o.must(o.cluster.Create(o.t.Context(), &site{ObjectMeta: named("other")})) },
			wantNote: triedAll,
		},
	})
}

// If the operator does not come to rest, the warning has the loop that it has logged.
func TestLoggedLoop(t *testing.T) {
	const reason = "the controller and another client change status.phase of Site default/main in turns"
	const loop = "has logged a loop for default/main: " + reason + `\. Remedy: let only one of them write the field\.`
	logsLoop := func(o *scriptedOperator) {
		o.loops = []operatorlog.Loop{{Object: "default/main", Reason: reason, Remedy: "let only one of them write the field"}}
	}

	runCases(t, checkSpecs, []verdictCase{
		{
			name:         "the worker is always busy",
			script:       script{reconcile: inOrder(deploy, requeuesAfter(0))},
			before:       logsLoop,
			wantWarnings: []string{`^stopped CheckSpecs early: [^.]*\. The operator ` + loop},
		},
		{
			name:         "there are other objects too",
			script:       script{reconcile: inOrder(deploy, requeuesAfter(0)), polledSites: 1},
			before:       logsLoop,
			wantWarnings: []string{wentOnBusy + ".*" + loop},
		},
		{
			name:         "the worker is idle during the other writer's turn",
			script:       script{reconcile: inOrder(deploy, requeuesAfter(pollInterval))},
			before:       logsLoop,
			wantWarnings: []string{`^is reconciled again and again\. The operator ` + loop + "$"},
			wantNote:     triedAll,
		},
		{name: "the loop has ended", before: logsLoop, wantNote: triedAll},
	})
}
