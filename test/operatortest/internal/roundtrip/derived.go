// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/invent"
)

// isDerived reports whether there is a legitimate reason why the false at path in sent came back
// from a round trip as true: the conversion computes the Boolean from other fields, to which a CEL
// rule ties it.
//
// For example, given the rule self.tls == has(self.secret), the other version needs no tls field,
// because the conversion can set tls to true whenever there is a secret. An object with tls: false
// and a secret then comes back with tls: true, but that is not a bug, since the rule forbids the
// object.
//
// This package does not evaluate rules, so it detects the case with two experiments.
func (t trip) isDerived(ctx context.Context, sent *unstructured.Unstructured, path string) (bool, error) {
	// A path into a list or map can match several fields, but they share one schema.
	sentFields := presentFields(sent, t.own)[path]
	candidate := sentFields[0]
	if candidate.schema.Type != "boolean" {
		return false, nil // a rule such as self.adminPort != self.port does not determine a number
	}

	keepsFalse := func(got *unstructured.Unstructured) bool {
		gotFields := presentFields(got, t.own)[path]
		return replacement(gotFields, len(sentFields)) == nil
	}

	// First, convert without defaults. If false now survives, it was replaced by a default rather than
	// computed by the conversion.
	_, got, err := t.withoutDefaults(ctx, sent)
	if err != nil {
		return false, ignoreRejection(err)
	}
	if keepsFalse(got) {
		return false, nil
	}

	// Second, turn off the other fields in the rule, for example by removing the secret. If false then
	// survives, the Boolean is derived from those fields.
	for _, variant := range t.withRelatedFieldsOff(sent, candidate) {
		got, err := convertThrough(ctx, t.convert, variant, t.other, t.own)
		if isRejection(err) {
			continue
		}
		if err != nil {
			return false, err
		}
		if keepsFalse(got) {
			return true, nil
		}
	}
	return false, nil
}

// withRelatedFieldsOff returns copies of sent in which derived might validly be false. Each copy
// turns off one of the fields that a CEL rule equates with derived, using a value from
// valuesForOff.
//
// The changes accumulate, so a field keeps its last value in all later copies. Given the rule
// self.tls == (has(self.issuer) || has(self.secret)), the first copy lacks the issuer and the
// second lacks both fields. Only the second allows tls: false.
func (t trip) withRelatedFieldsOff(sent *unstructured.Unstructured, derived field) []*unstructured.Unstructured {
	// These fields point into draft, so setting one of them modifies draft.
	draft := sent.DeepCopy()
	fieldsByPath := map[string][]field{}
	eachField(draft.Object, t.own.Schema.OpenAPIV3Schema, "", func(f field) {
		if derived.isEquatedWith(f) {
			fieldsByPath[f.path] = append(fieldsByPath[f.path], f)
		}
	})

	var variants []*unstructured.Unstructured
	for _, path := range slices.Sorted(maps.Keys(fieldsByPath)) {
		fields := fieldsByPath[path]
		for _, value := range fields[0].valuesForOff() {
			setAll(fields, value)
			variants = append(variants, draft.DeepCopy())
		}
	}
	return variants
}

// valuesForOff returns the valid JSON values with which the field might turn a feature off. The
// last one is nil if the field can be left out.
func (f field) valuesForOff() []any {
	// Try every value of an enum or a Boolean, because the schema does not say which one means off.
	values := invent.Scalars(&f.schema)
	if values == nil && f.isNumber() && !f.mayForbidZero() {
		values = append(values, f.zero())
	}

	// A field with a default is never absent, because the API server fills it in.
	if !f.required && f.schema.Default == nil {
		values = append(values, nil)
	}
	return values
}
