// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// CheckSpecs warns once if it must remove the finalizers of an object that was ready.
func TestStuckDeletion(t *testing.T) {
	stuck := fails("the cleanup has failed")
	slowCleanup := func(_ *scriptedOperator, s *site) error {
		if time.Since(s.DeletionTimestamp.Time) < 7*time.Second { // more than LongWait
			return errors.New("not yet")
		}
		return nil
	}

	runCases(t, checkSpecs, []verdictCase{
		{
			name:         "the cleanup needs an optional field",
			script:       script{reconcile: withFinalizer(deploy, when(lacksAccount, stuck))},
			wantWarnings: []string{`^without spec.account was ready, .* finalizers \["example.com/site"\]\. Check the cleanup: Ready=True`},
			wantNote:     "of the object without spec.account, which was ready",
		},
		{
			name:         "each cleanup is stuck",
			script:       script{reconcile: withFinalizer(deploy, stuck)},
			wantWarnings: []string{"^with its own spec was ready, .* That happened 2 times in all"},
			wantNote:     triedAll,
		},
		{
			name:     "each cleanup is slow",
			script:   script{reconcile: withFinalizer(deploy, slowCleanup)},
			wantNote: triedAll,
		},
		{
			name:     "the variant was not ready",
			script:   script{reconcile: withFinalizer(when(hasInventedImage, reportsUnready), when(hasInventedImage, stuck))},
			wantNote: `of the object with spec.image="invented.invalid", which was not ready`,
		},
		{
			name:     "no status says whether the variant was ready",
			script:   script{reconcile: withFinalizer(doesNothing, when(hasInventedImage, stuck))},
			wantNote: "which was not ready",
		},
		{
			name:     "the cleanup respects a switch",
			script:   script{reconcile: withFinalizer(doesNothing, when(isProtected, stuck))},
			wantNote: `with spec.protected=true did not finish, so CheckSpecs gave it its own spec back\.\nCheckSpecs tried 4 of 4 variants\.\z`,
		},
	})
}

// CheckSpecs stops with a warning if it cannot get rid of the object or a child.
func TestImpossibleDeletion(t *testing.T) {
	writesWithFinalizer := func(name string) reconciler {
		return func(o *scriptedOperator, s *site) error {
			child := configMap(name, "")
			child.Finalizers = []string{"example.com/other"}
			if !o.exists(child) {
				o.write(child)
			}
			return deploy(o, s)
		}
	}

	runCases(t, checkSpecs, []verdictCase{
		{
			name:         "a webhook denies each deletion",
			script:       script{webhook: denies(always, "delete")},
			wantWarnings: []string{"^stopped CheckSpecs early: deleting the object: .*denied$"},
		},
		{
			name:     "a webhook respects a switch",
			script:   script{reconcile: doesNothing, webhook: denies(isProtected, "delete")},
			wantNote: triedAll,
		},
		{
			name:         "a child has a finalizer",
			script:       script{reconcile: writesWithFinalizer("main-data")},
			wantWarnings: []string{"^stopped CheckSpecs early: .*its child ConfigMap default/main-data is still being deleted"},
		},
		{
			name:     "a shared object has a finalizer",
			script:   script{reconcile: writesWithFinalizer("shared")},
			wantNote: triedAll,
		},
	})
}

// A webhook can deny a write with NotFound. That is a denial like any other: the object is not gone.
func TestDenialWithNotFound(t *testing.T) {
	lacksSecret := func(matches siteFilter, deniedVerb string) webhook {
		return func(_ *scriptedOperator, verb string, s *site) error {
			if verb == deniedVerb && matches(s) {
				err := apierrors.NewNotFound(schema.GroupResource{Resource: "secrets"}, "backup")
				err.ErrStatus.Message = `admission webhook "site.example.com" denied the request: ` + err.Error()
				return err
			}
			return nil
		}
	}
	const stopped = `^stopped CheckSpecs early: deleting the object: .*secrets "backup" not found$`

	runCases(t, checkSpecs, []verdictCase{
		{
			name:         "each deletion",
			script:       script{webhook: lacksSecret(always, "delete")},
			wantWarnings: []string{stopped},
		},
		{
			name:         "the removal of the finalizers",
			script:       script{reconcile: withFinalizer(deploy, fails("stuck")), webhook: lacksSecret(isDeleted, "update")},
			wantWarnings: []string{stopped, "^is not as before CheckSpecs", "did not finish, so CheckSpecs tried to remove the finalizers"},
			wantNote:     "^CheckSpecs tried to remove the finalizers",
		},
		{
			name:     "the deletion of a protected object",
			script:   script{reconcile: doesNothing, webhook: lacksSecret(isProtected, "delete")},
			wantNote: triedAll,
		},
	})
}

// A failed test shows all its notes, so those that describe a problem must not look like the cause.
func TestNotesSayThatTheyAreNoFailure(t *testing.T) {
	stuck := fails("the cleanup has failed")

	runCases(t, checkSpecs, []verdictCase{
		{
			name:     "finalizers of an unready object",
			script:   script{reconcile: withFinalizer(doesNothing, when(hasInventedImage, stuck))},
			wantNote: `which was not ready\. This is not a failure`,
		},
		{
			name:         "finalizers of a ready object",
			script:       script{reconcile: withFinalizer(deploy, when(lacksAccount, stuck))},
			wantWarnings: []string{"Check the cleanup"},
			wantNote:     `which was ready\. This is not a failure`,
		},
		{
			name:     "deletion protection",
			script:   script{reconcile: withFinalizer(doesNothing, when(isProtected, stuck))},
			wantNote: `^This is not a failure[^\n]* gave it its own spec back`,
		},
		{
			name:         "rejected variant",
			script:       script{webhook: denies(hasInventedImage, "create", "update")},
			wantNote:     `^Rejected [^\n]*this is not a failure`,
			wantRejected: 1,
		},
	})
}
