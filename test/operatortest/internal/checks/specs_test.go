// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
)

// CheckSpecs skips the remaining updates only for an operator that seems to ignore all of them.
func TestIgnoresUpdates(t *testing.T) {
	var (
		ignored    = &trial{update: outcome{stored: true}}
		reconciled = &trial{update: outcome{stored: true, reconciled: true}}
		rejected   = &trial{update: outcome{rejection: subject.ErrRejected}}
	)
	tests := map[string]struct {
		trials []*trial
		want   bool
	}{
		"three are ignored":   {trials: []*trial{ignored, ignored, ignored}, want: true},
		"another is noticed":  {trials: []*trial{reconciled, ignored, ignored, ignored}},
		"one is never stored": {trials: []*trial{ignored, rejected, ignored}},
	}
	for name, tc := range tests {
		expect.Equal(t, name, ignoresUpdates(tc.trials), tc.want)
	}
}

// CheckSpecs fails unless a variant has reached the operator, and says what it has skipped.
func TestWhatIsTried(t *testing.T) {
	const nothingChecked = "^nothing was checked: if no other spec is valid"
	needsURL := func(_ *scriptedOperator, _ string, s *site) error {
		if !hasInventedImage(s) || strings.HasPrefix(s.Spec.Image, "https://") {
			return nil
		}
		cause := field.Invalid(field.NewPath("spec", "image"), s.Spec.Image, "must be a URL")
		return apierrors.NewInvalid(siteKind.GroupKind(), s.Name, field.ErrorList{cause})
	}

	runCases(t, checkSpecs, []verdictCase{
		{
			name:        "the CRD lacks the sample's version",
			before:      func(o *scriptedOperator) { o.versions[0].Name = "v2" },
			wantFailure: "^the manifests have no CRD for Site v1",
		},
		{name: "the CRD has it", wantNote: triedAll},
		{name: "an exception is misspelt", except: []string{"spec.images"}, wantFailure: `"spec.images" names no field`},
		{name: "the exceptions leave nothing", except: []string{"spec.account", "spec.image", "spec.protected"}, wantFailure: nothingChecked},
		{name: "the exceptions leave one variant", except: []string{"spec.account", "spec.image"}, wantNote: "tried 1 of 1 "},
		{
			name:         "each variant is rejected",
			script:       script{webhook: denies(isVariant, "create", "update")},
			wantFailure:  nothingChecked + `.*tried 0 of 4 variants\.$`,
			wantNote:     `^Rejected with spec.image="invented.invalid": .*denied`,
			wantRejected: 4,
		},
		{name: "each update is rejected", script: script{webhook: denies(isVariant, "update")}, wantNote: triedAll},
		{name: "only the first invented string is rejected", script: script{webhook: needsURL}, wantNote: triedAll},
		{
			name:        "each variant is ignored",
			script:      script{ignores: isVariant},
			wantFailure: nothingChecked + ".*Defaulted or not reconciled: without spec.account; ",
		},
		{
			name:     "each update is ignored",
			script:   script{ignores: isUpdated},
			wantNote: "^The operator has ignored 3 updates.*" + triedAll,
		},
	})
}

// A variant beyond the limit is named, and is not tried.
func TestLimitOfVariants(t *testing.T) {
	checkThree := func(t *testing.T, target subject.Target, report *subject.Report) error {
		return Specs(t.Context(), target, reflect.TypeFor[site](), 3, report)
	}

	runCases(t, checkThree, []verdictCase{
		{name: "the third panics", script: script{reconcile: when(hasInventedImage, panics)}, wantFailure: "^with spec.image="},
		{
			name:            "the fourth would panic",
			script:          script{reconcile: when(isProtected, panics)},
			wantNote:        `tried 3 of 4 variants\. Beyond the limit of 3: with spec.protected=true\.$`,
			wantBeyondLimit: 1,
		},
	})
}

// A role cannot list the names that CheckSpecs invents, so they must not count as missing.
func TestInventedNamesAreExcused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := verdictCase{}.run(t, checkSpecs)

		expect.Equal(t, "excused marker", o.excused, "invented")
	})
}
