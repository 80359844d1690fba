// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// waitTimeout is a little more than LongWait, so that a wait that times out needs few polls.
const waitTimeout = 12 * time.Second

// triedAll is the note of a CheckSpecs that has skipped nothing.
const triedAll = `CheckSpecs tried 4 of 4 variants\.$`

// A verdictCase runs one check against a scripted operator. In a table, the cases with a failure or
// a warning are followed by their near misses, which must pass without either.
type verdictCase struct {
	name string

	script      script
	before      func(*scriptedOperator) // what the test does between creating the sample and the check
	except      []string
	waitTimeout time.Duration // the default is the constant of that name

	// These are regular expressions.
	wantFailure  string   // empty for a pass
	wantWarnings []string // all of them, in order
	wantNote     string   // one of the notes

	wantRejected    int
	wantBeyondLimit int
}

// A check is checkRestart or checkSpecs.
type check func(*testing.T, subject.Target, *subject.Report) error

func checkRestart(t *testing.T, target subject.Target, report *subject.Report) error {
	return Restart(t.Context(), target, report)
}

func checkSpecs(t *testing.T, target subject.Target, report *subject.Report) error {
	const limit = 24
	return Specs(t.Context(), target, reflect.TypeFor[site](), limit, report)
}

// runCases runs each case as a subtest with a fake clock.
func runCases(t *testing.T, run check, cases []verdictCase) {
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { tc.run(t, run) })
		})
	}
}

// run compares the verdict with that of tc, and returns the operator for further assertions.
func (tc verdictCase) run(t *testing.T, run check) *scriptedOperator {
	o, target := startWithSample(t, tc.script)
	target.Except = tc.except
	target.WaitTimeout = cmp.Or(tc.waitTimeout, waitTimeout)
	if tc.before != nil {
		tc.before(o)
	}

	var report subject.Report
	err := run(t, target, &report)

	switch {
	case tc.wantFailure == "":
		expect.ErrorIs(t, "failure", err, nil)
	case err == nil:
		t.Errorf("got a pass, want a failure that matches %q", tc.wantFailure)
	default:
		expectMatch(t, "failure", err.Error(), tc.wantFailure)
	}
	if len(report.Warnings) != len(tc.wantWarnings) {
		t.Fatalf("got the warnings %q, want %q", report.Warnings, tc.wantWarnings)
	}
	for i, warning := range report.Warnings {
		expectMatch(t, "warning", warning, tc.wantWarnings[i])
	}
	expectMatch(t, "notes", strings.Join(report.Notes, "\n"), "(?m)"+tc.wantNote)
	expect.Equal(t, "rejected variants", report.Rejected, tc.wantRejected)
	expect.Equal(t, "variants beyond the limit", report.BeyondLimit, tc.wantBeyondLimit)
	return o
}

// startWithSample starts an operator, creates the sample, and waits for its turn in the queue.
func startWithSample(t *testing.T, s script) (*scriptedOperator, subject.Target) {
	if s.reconcile == nil {
		s.reconcile = deploy
	}
	siteScope := apimeta.RESTScopeNamespace
	if s.clusterScoped {
		siteScope = apimeta.RESTScopeRoot
	}
	o := &scriptedOperator{
		script:    s,
		t:         t,
		cluster:   newCluster(siteScope),
		writes:    written.NewLog(),
		malformed: map[written.Rejection]time.Time{},
		versions: []apiextensionsv1.CustomResourceDefinitionVersion{
			{Name: siteKind.Version, Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &siteSchema}},
		},
	}

	sample := s.siteNamed(sampleKey.Name)
	sample.Spec = sampleSpec
	target := subject.Target{Running: o, Writes: o.writes, Client: o.cluster, StartedAt: time.Now(), Object: sampleKey}
	target.Object.Namespace = sample.Namespace
	if s.webhook != nil {
		target.Client = withAdmission(o.cluster, func(verb string, obj *site) error { return s.webhook(o, verb, obj) })
	}

	o.must(o.cluster.Create(t.Context(), sample))
	o.step()
	for i := range s.polledSites {
		o.must(o.cluster.Create(t.Context(), &site{ObjectMeta: named(fmt.Sprint("other-", i)), Spec: sampleSpec}))
		o.step()
	}
	return o, target
}

// expectMatch checks got against a regular expression, in which a dot also matches a line break.
func expectMatch(t *testing.T, what, got, pattern string) {
	t.Helper()
	if !regexp.MustCompile("(?s)" + pattern).MatchString(got) {
		t.Errorf("%s: got %q, want a match of %q", what, got, pattern)
	}
}
