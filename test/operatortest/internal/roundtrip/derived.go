// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// isDerived reports whether the conversion computes the Boolean at path from those that a rule
// equates it with. Then its false in sent changes even without defaults, and survives with
// other values of those fields.
func (t trip) isDerived(ctx context.Context, sent *unstructured.Unstructured, path string) (bool, error) {
	zeroed := presentFields(sent, t.own)[path]
	if zeroed[0].schema.Type != "boolean" {
		return false, nil // a rule such as self.a != self.b does not determine a number
	}

	survivesIn := func(got *unstructured.Unstructured) bool {
		return replacement(presentFields(got, t.own)[path], len(zeroed)) == nil
	}

	_, plain, err := t.withoutDefaults(ctx, sent)
	if err != nil || survivesIn(plain) {
		return false, ignoreRejection(err)
	}

	for _, variant := range t.equatedVariants(sent, zeroed[0]) {
		got, err := convertThrough(ctx, t.convert, variant, t.other, t.own)
		if ignoreRejection(err) != nil {
			return false, err
		}
		if err == nil && survivesIn(got) {
			return true, nil
		}
	}
	return false, nil
}

// equatedVariants returns copies of sent in which the fields that a rule equates with derived are
// changed one after the other. Each copy keeps the earlier changes.
func (t trip) equatedVariants(sent *unstructured.Unstructured, derived field) (variants []*unstructured.Unstructured) {
	sent = sent.DeepCopy()
	sources := map[string][]field{}
	eachField(sent.Object, t.own.Schema.OpenAPIV3Schema, "", func(f field) {
		if derived.isEquatedWith(f) {
			sources[f.path] = append(sources[f.path], f)
		}
	})

	for _, path := range slices.Sorted(maps.Keys(sources)) {
		for _, value := range sources[path][0].valuesForOff() {
			for _, f := range sources[path] {
				f.object[f.name] = value
				if value == nil {
					delete(f.object, f.name)
				}
			}
			variants = append(variants, sent.DeepCopy())
		}
	}
	return variants
}

// valuesForOff returns the JSON values with which the field may turn a feature off. nil
// stands for its absence.
func (f field) valuesForOff() (values []any) {
	switch {
	case len(f.schema.Enum) > 0:
		for _, value := range f.schema.Enum {
			values = append(values, decode(value))
		}
	case f.schema.Type == "boolean":
		values = []any{true, false}
	case f.zero() != nil && !f.mayForbidZero():
		values = []any{f.zero()}
	}

	if !f.required && f.schema.Default == nil {
		values = append(values, nil)
	}
	return values
}
