// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
)

// answersWithInternalError is a webhook that calls handle for the sites that match.
func answersWithInternalError(matches siteFilter, handle reconciler) webhook {
	return func(o *scriptedOperator, _ string, s *site) error {
		if matches(s) {
			return apierrors.NewInternalError(handle(o, s))
		}
		return nil
	}
}

// A panic during any step fails CheckSpecs, and the failure begins with that step. An error does
// not.
func TestPanics(t *testing.T) {
	isNewAndProtected := func(s *site) bool { return isProtected(s) && !isUpdated(s) }

	runCases(t, checkSpecs, []verdictCase{
		{
			name:        "for an omitted field",
			script:      script{reconcile: when(lacksAccount, panics)},
			wantFailure: `^without spec.account: site.go:7: panic: nil pointer\n.*operator.CheckSpecs\(t, obj, "spec.account"\)`,
		},
		{
			name:     "an error for that field",
			script:   script{reconcile: when(lacksAccount, fails("no account"))},
			wantNote: triedAll,
		},
		{
			name:     "the advised exception",
			script:   script{reconcile: when(lacksAccount, panics)},
			except:   []string{"spec.account"},
			wantNote: `tried 2 of 2 variants\. Left unchanged, .*: spec.account\.$`,
		},
		{
			name:        "for an invented value",
			script:      script{reconcile: when(hasInventedImage, panics)},
			wantFailure: `^with spec.image="invented.invalid": site.go:7`,
		},
		{
			name:        "for an immutable field",
			script:      script{reconcile: when(isNewAndProtected, panics), webhook: denies(isProtected, "update")},
			wantFailure: "^with spec.protected=true: site.go:7",
		},
		{
			name:        "after the change back",
			script:      script{reconcile: when(isChangedBack, panics)},
			wantFailure: "^without spec.account: site.go:7.*after the change back",
		},
		{
			name:        "in the cleanup",
			script:      script{reconcile: withFinalizer(deploy, panics)},
			wantFailure: "^deleting the object: site.go:7",
		},
		{
			name:        "for the restored sample",
			script:      script{reconcile: when(isRecreatedSample(), panics)},
			wantFailure: "^restoring the object: site.go:7",
		},
		{
			name:     "before the check",
			before:   func(o *scriptedOperator) { _ = panics(o, nil) },
			wantNote: triedAll,
		},
		{
			name:        "in a webhook",
			script:      script{webhook: answersWithInternalError(lacksAccount, panics)},
			wantFailure: "^without spec.account: site.go:7",
		},
		{
			name:         "an error in a webhook",
			script:       script{webhook: answersWithInternalError(lacksAccount, fails("no account"))},
			wantNote:     "^Rejected without spec.account: .*no account",
			wantRejected: 1,
		},
	})
}

// A panic that only the counters show fails a check too, unless it is from before the check.
func TestPanicsWithoutALogger(t *testing.T) {
	const failure = "^without spec.account: the metrics count a panic\nHandle this spec"
	panicsSilently := func(o *scriptedOperator, _ *site) error {
		o.unloggedPanic = &operatorlog.Panic{Message: "the metrics count a panic"}
		return errors.New("failed")
	}

	runCases(t, checkSpecs, []verdictCase{
		{name: "in a reconciler", script: script{reconcile: when(lacksAccount, panicsSilently)}, wantFailure: failure},
		{name: "in a webhook", script: script{webhook: answersWithInternalError(lacksAccount, panicsSilently)}, wantFailure: failure},
		{name: "before the check", before: func(o *scriptedOperator) { _ = panicsSilently(o, nil) }, wantNote: triedAll},
	})
	runCases(t, checkRestart, []verdictCase{
		{name: "after a restart", script: script{reconcile: when(hasStatus, panicsSilently)}, wantFailure: "the metrics count a panic"},
	})
}
