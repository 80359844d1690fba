// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

// isRecreatedSample returns a filter for the sites that have the sample's spec, but not the first
// UID that the filter has seen.
func isRecreatedSample() siteFilter {
	var original types.UID
	return func(s *site) bool {
		original = cmp.Or(original, s.UID)
		return s.UID != original && !isVariant(s)
	}
}

// CheckSpecs warns once if it cannot bring the sample back.
func TestRestoring(t *testing.T) {
	const notReadyAgain = "^is not as before CheckSpecs: .*created again with its own spec, but is not ready.*status by hand"

	runCases(t, checkSpecs, []verdictCase{
		{
			name:         "the new sample is never ready",
			script:       script{reconcile: when(isRecreatedSample(), reportsUnready)},
			wantWarnings: []string{notReadyAgain},
		},
		{
			name:         "none of several new samples is ready",
			script:       script{reconcile: when(isRecreatedSample(), reportsUnready), webhook: denies(isChangedBack, "update")},
			wantWarnings: []string{notReadyAgain},
			wantNote:     triedAll,
		},
		{
			name:   "the new sample is ready after ten seconds",
			script: script{reconcile: when(isRecreatedSample(), atFirst(10*time.Second, reportsUnready))},
		},
		{
			name:         "the original was not ready either",
			script:       script{reconcile: reportsUnready},
			wantWarnings: []string{"^is not ready"},
		},
		{
			name:         "a webhook denies each creation",
			script:       script{webhook: denies(always, "create")},
			wantWarnings: []string{"^is not as before CheckSpecs: restoring the object: .*denied$"},
		},
		{
			name:     "a webhook denies only the creation of variants",
			script:   script{webhook: denies(isVariant, "create")},
			wantNote: triedAll,
		},
		{
			name:     "the operator deletes a variant",
			script:   script{reconcile: when(lacksAccount, deletesSite)},
			wantNote: triedAll,
		},
	})
}

// The restored sample has what the test has set. It lacks the operator's annotation, which may name
// something that was deleted with the original.
func TestRestoredSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fromTest := map[string]string{"team": "shop"}
		owners := []metav1.OwnerReference{{APIVersion: "v1", Kind: "ConfigMap", Name: "parent", UID: "1"}}
		addMetadata := func(o *scriptedOperator) {
			s := o.sample()
			s.Labels = fromTest
			s.Annotations = fromTest
			s.OwnerReferences = owners
			o.must(o.cluster.Update(t.Context(), s))

			s = o.sample()
			s.Annotations["external-id"] = "42"
			o.write(s)
		}

		restored := verdictCase{before: addMetadata}.run(t, checkSpecs).sample()

		expect.Equal(t, "spec", restored.Spec, sampleSpec)
		expect.Equal(t, "labels", restored.Labels, fromTest)
		expect.Equal(t, "annotations", restored.Annotations, fromTest)
		expect.Equal(t, "owners", restored.OwnerReferences, owners)
		expect.Equal(t, "ready", apimeta.IsStatusConditionTrue(restored.Status.Conditions, "Ready"), true)
	})
}

// Only the operator's own labels and annotations are left out of the restored sample. A key of the
// test stays, even if the operator has written a key of that name somewhere else.
func TestRestoredSampleKeepsKeysThatTheOperatorUsesElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		labelsFromTest := map[string]string{"external-id": "none", "finalizers": "one"}
		annotationsFromTest := map[string]string{"shard": "any"}
		addMetadata := func(o *scriptedOperator) {
			s := o.sample()
			s.Labels = labelsFromTest
			s.Annotations = annotationsFromTest
			o.must(o.cluster.Update(t.Context(), s))

			s = o.sample()
			s.Labels["shard"] = "7"
			s.Annotations["external-id"] = "42"
			s.Finalizers = []string{"example.com/site"}
			o.write(s)
		}
		removeFinalizer := func(o *scriptedOperator, s *site) error {
			s.Finalizers = nil
			return o.cluster.Update(t.Context(), s)
		}

		restored := verdictCase{script: script{reconcile: when(isDeleted, removeFinalizer)}, before: addMetadata}.run(t, checkSpecs).sample()

		expect.Equal(t, "labels", restored.Labels, labelsFromTest)
		expect.Equal(t, "annotations", restored.Annotations, annotationsFromTest)
	})
}
