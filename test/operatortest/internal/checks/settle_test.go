// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"testing"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// CheckSpecs stops with a warning if the operator does not come to rest. It blames a variant only
// if the operator rests without it.
func TestBusyOperator(t *testing.T) {
	const neverIdle = "^stopped CheckSpecs early: the operator is never idle.*dialing a pod"
	const notRestored = "^is not as before CheckSpecs: restoring the object: "
	dialsAgainAndAgain := inOrder(takes(pollInterval), requeuesAfter(0))

	runCases(t, checkSpecs, []verdictCase{
		{
			name:         "each reconcile starts the next",
			script:       script{reconcile: requeuesAfter(0)},
			wantWarnings: []string{neverIdle},
			wantNote:     "tried 1 of 4 ",
		},
		{
			name:         "each reconcile starts the next, and the spec is immutable",
			script:       script{reconcile: requeuesAfter(0), webhook: denies(always, "update")},
			wantWarnings: []string{neverIdle},
			wantNote:     "tried 1 of 4 ",
		},
		{
			name:     "only a variant causes a loop",
			script:   script{reconcile: when(lacksAccount, dialsAgainAndAgain)},
			wantNote: triedAll,
		},
		{
			name:     "the object is polled each second",
			script:   script{reconcile: inOrder(deploy, requeuesAfter(time.Second))},
			wantNote: triedAll,
		},
		{
			name:         "a variant hangs",
			script:       script{reconcile: when(isProtected, hangs)},
			wantWarnings: []string{`^stopped CheckSpecs early: with spec.protected=true: .*still busy.*"spec.protected"\)`, notRestored},
			wantNote:     `tried 3 of 4 variants\. Defaulted or not reconciled: with spec.protected=true\.`,
		},
		{
			name:         "the first variant hangs",
			script:       script{reconcile: when(lacksAccount, hangs)},
			wantFailure:  "^nothing was checked: without spec.account: ",
			wantWarnings: []string{"^stopped CheckSpecs early: without spec.account", notRestored},
		},
		{
			name:     "a variant is slow",
			script:   script{reconcile: when(isProtected, deploy, takes(waitTimeout-time.Second))},
			wantNote: triedAll,
		},
	})
}

// testWithDeadline has a deadline on the fake clock.
type testWithDeadline struct {
	testing.TB
	end time.Time
}

func (t testWithDeadline) Deadline() (time.Time, bool) { return t.end, true }

// goTestTimesOutIn acts like go test's -timeout.
func goTestTimesOutIn(timeout time.Duration) func(*scriptedOperator) {
	return func(o *scriptedOperator) {
		deadline.Learn(testWithDeadline{TB: o.t, end: time.Now().Add(timeout)})
		o.t.Cleanup(func() { deadline.Learn(nil) })
	}
}

// If go test's -timeout ends a wait, CheckSpecs fails without blaming the variant.
func TestOutOfTime(t *testing.T) {
	slow := script{reconcile: when(isProtected, deploy, takes(10*time.Second))}

	runCases(t, checkSpecs, []verdictCase{
		{name: "too little time", script: slow, before: goTestTimesOutIn(9 * time.Second), wantFailure: "^CheckSpecs has run out of time"},
		{name: "enough time", script: slow, before: goTestTimesOutIn(20 * time.Second), wantNote: triedAll},
	})
}
