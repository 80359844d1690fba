// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
)

// awaitSampleOnly is the first step of both checks.
func awaitSampleOnly(t *testing.T, target subject.Target, report *subject.Report) error {
	_, err := subject.Await(t.Context(), target, report)
	return err
}

// Both checks fail if the sample gives them nothing to check.
func TestUnusableSample(t *testing.T) {
	deleteSample := func(o *scriptedOperator) { o.must(deletesSite(o, o.sample())) }
	restart := func(o *scriptedOperator) {
		o.must(o.StopOperator())
		o.must(o.RestartOperator(o.t.Context()))
	}

	runCases(t, awaitSampleOnly, []verdictCase{
		{
			name:        "it does not exist",
			before:      deleteSample,
			wantFailure: "^Site default/main does not exist",
		},
		{
			name:        "it is being deleted",
			script:      script{reconcile: withFinalizer(deploy, fails("stuck"))},
			before:      deleteSample,
			wantFailure: "or is being deleted",
		},
		{
			name:        "the operator deletes it once it is ready",
			script:      script{reconcile: inOrder(when(hasStatus, deletesSite), requeuesAfter(0))},
			wantFailure: "was deleted as the check began",
		},
		{
			name:   "it only has a finalizer",
			script: script{reconcile: withFinalizer(deploy, fails("stuck"))},
		},
		{
			name:        "no process has reconciled it",
			script:      script{ignores: always},
			wantFailure: "^the operator has not reconciled Site default/main",
		},
		{
			name:   "only an earlier process has reconciled it",
			script: script{reconcile: reports("Ready", metav1.ConditionTrue, "finished"), ignores: hasStatus},
			before: restart,
		},
		{
			name:   "its reconcile writes nothing",
			script: script{reconcile: doesNothing},
		},
		{
			name:        "its reconcile hangs",
			script:      script{reconcile: hangs},
			wantFailure: "^the operator is never idle.*dialing a pod",
		},
		{
			name:   "its reconcile is slow",
			script: script{reconcile: takes(waitTimeout - time.Second)},
		},
		{
			name:        "quick reconciles use up a short timeout",
			script:      script{reconcile: requeuesAfter(0)},
			waitTimeout: 3 * time.Second,
		},
	})
}

// Both checks warn if the sample reaches only a part of the reconciler.
func TestUnfinishedSample(t *testing.T) {
	refused := fails("connection refused")
	waitTwoSeconds := func(o *scriptedOperator) {
		for range 2 * time.Second / pollInterval {
			o.step()
		}
	}

	runCases(t, awaitSampleOnly, []verdictCase{
		{
			name:         "it is never ready",
			script:       script{reconcile: reportsUnready},
			wantWarnings: []string{`^is not ready, .*: Ready=False "no pod"$`},
		},
		{
			name:   "it is ready after four seconds",
			script: script{reconcile: atFirst(4*time.Second, reportsUnready)},
		},
		{
			name:         "each reconcile fails",
			script:       script{reconcile: refused},
			wantWarnings: []string{"^fails in each reconcile, .*: connection refused$"},
		},
		{
			name:         "each reconcile but the first fails",
			script:       script{reconcile: inOrder(when(hasStatus, refused), requeuesAfter(0))},
			wantWarnings: []string{"^fails in each reconcile"},
		},
		{
			name:         "each reconcile fails during a scrape",
			script:       script{reconcile: refused, tornScrapes: true},
			wantWarnings: []string{"^fails in each reconcile"},
		},
		{
			name:   "the failures end during the check",
			script: script{reconcile: atFirst(2*time.Second, refused)},
		},
		{
			name:   "the failures have ended before the check",
			script: script{reconcile: atFirst(time.Second, refused)},
			before: waitTwoSeconds,
		},
		{
			name:        "the timeout is too short to tell",
			script:      script{reconcile: refused},
			waitTimeout: 2 * time.Second,
		},
	})
}

// A test may begin a check before the sample has its last phase. That causes a warning only if the
// phase in which the sample comes to rest does not mean success.
func TestSampleWithOnlyAPhase(t *testing.T) {
	movesOn := func(first, last string) script {
		return script{reconcile: func(o *scriptedOperator, s *site) error {
			s.Status.Phase = last
			if o.reconciles == 0 {
				s.Status.Phase = first
				o.requeueAfter(2 * pollInterval)
			}
			return o.cluster.Status().Update(o.t.Context(), s)
		}}
	}

	runCases(t, awaitSampleOnly, []verdictCase{
		{name: "it fails", script: movesOn("", "Failed"), wantWarnings: []string{"^is not ready, .*: Failed$"}},
		{name: "it runs and fails", script: movesOn("Running", "Failed"), wantWarnings: []string{"^is not ready, .*: Failed$"}},
		{name: "it stays pending", script: movesOn("", "Pending"), wantWarnings: []string{"^is not ready, .*: Pending$"}},
		{name: "it succeeds", script: movesOn("", "Succeeded")},
		{name: "it is pending and then runs", script: movesOn("Pending", "running")},
		{name: "the test has waited for an unusual phase", script: movesOn("Brewed", "Brewed")},
	})
}
