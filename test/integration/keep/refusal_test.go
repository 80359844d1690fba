// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"strings"
	"testing"
)

// A child that the server can never accept stalls the owner, with an error that names the mistake.
// That holds for a creation and for an update.
func TestChildThatCanNeverBeApplied(t *testing.T) {
	const maxRequestBytes = 3 << 20 // the API server's limit
	tests := map[string]struct {
		valid, invalid manifest
		wantError      string
	}{
		"unknown field": {
			valid:     deploymentYAML,
			invalid:   deploymentYAML.without("spec.replicas").with("spec.replikas", "1"),
			wantError: "replikas",
		},
		"wrong type": {
			valid:     deploymentYAML,
			invalid:   deploymentYAML.with("spec.replicas", "one"),
			wantError: "replicas",
		},
		"wrong quantity": {
			valid:     deploymentYAML,
			invalid:   deploymentYAML.with(firstContainer+".resources.limits.cpu", "much"),
			wantError: "quantities must match",
		},
		// This appends a second variable POD that refers to the first, so Apply cannot merge them.
		"needed repetition": {
			valid:     deploymentYAML,
			invalid:   deploymentYAML.with(firstContainer+".env.-", `{name: POD, value: "$(POD)-x"}`),
			wantError: "duplicate entries",
		},
		"custom resource": {
			valid:     childSiteYAML,
			invalid:   childSiteYAML.with("spec", "{imago: x}"), // a typo for "image"
			wantError: "imago",
		},
		"too large": {
			valid:     secretYAML,
			invalid:   secretYAML.with("stringData.password", strings.Repeat("x", maxRequestBytes)),
			wantError: "too large",
		},
		"slash in the name": {
			valid:     secretYAML,
			invalid:   secretYAML.named("a/b"),
			wantError: "may not contain",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)

			createErr := f.applyChild(test.invalid)
			f.wantStalled(createErr, "Refused", test.wantError)

			existing := f.mustApplyChild(test.valid)
			updateErr := f.applyChild(test.invalid)
			f.wantStalled(updateErr, "Refused", test.wantError)
			f.wantUnchanged(existing)
		})
	}
}

// The error for an immutable field usually advises deleting the child. It must not do so where that
// could lose data, or run a Job again.
func TestNoAdviceDestroysData(t *testing.T) {
	tests := map[string]struct{ original, changed manifest }{
		"claim":       {original: pvcYAML, changed: pvcYAML.with(pvcSize, "1Mi")},
		"StatefulSet": {original: statefulSetYAML, changed: statefulSetYAML.with(claimTemplateSize, "2Gi")},
		"Secret":      {original: secretYAML, changed: secretYAML.with("type", "other")},
		"Job":         {original: jobYAML, changed: jobYAML.with(firstContainer+".image", "migrate:2")},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.mustApplyChild(test.original)

			err := f.applyChild(test.changed)

			f.wantStalled(err, "Refused", "undo the change")
			f.wantNoSubstring(err.Error(), "delete")
		})
	}
}
