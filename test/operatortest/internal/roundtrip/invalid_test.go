// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A made-up value may be invalid. A conversion that is correct for valid objects must still pass.

// Rules are not evaluated, so the loss is only a warning if a rule may forbid the made-up values.
func TestRuleOfTheFieldMayForbidTheValues(t *testing.T) {
	withRule := func(rule string) string {
		return "a: {type: integer, x-kubernetes-validations: [{rule: '" + rule + "'}]}"
	}
	forgetA := forget[plain[int], plain[int]]()

	runCheckCases(t, []checkCase{
		{name: "a list of values", fields: withRule("self in [0, 2048, 4096]"), conversion: forgetA, want: aIsSuspect},
		{name: "not negative", fields: withRule("self >= 0"), conversion: forgetA, want: aIsLost},
		{name: "an upper bound", fields: withRule("self <= 10"), conversion: forgetA, want: aIsLost},
		{name: "immutable", fields: withRule("self == oldSelf"), conversion: forgetA, want: aIsLost},
	})
}

// The webhook answers with status 500 if it cannot encode the result, such as a division by zero.
func TestResultThatCannotBeEncoded(t *testing.T) {
	isTrue := func(object *unstructured.Unstructured) bool {
		a, _, _ := unstructured.NestedBool(object.Object, "spec", "a")
		return a
	}
	isAnnotated := func(object *unstructured.Unstructured) bool { return len(object.GetAnnotations()) > 0 }

	for _, c := range []struct {
		name, sample string
		fails        func(*unstructured.Unstructured) bool
		wantErr      error
	}{
		{name: "a made-up value", sample: "a: false", fails: isTrue},
		{name: "a value of the sample", sample: "a: true", fails: isTrue, wantErr: ErrInternal},
		{name: "an annotation, which is always valid", fails: isAnnotated, wantErr: ErrInternal},
	} {
		t.Run(c.name, func(t *testing.T) {
			copyAll := convertSpecs(unchanged[plain[bool]], unchanged)
			check, filled := checkCase{fields: booleanField, sample: c.sample, conversion: copyAll}.setUp(t)
			check.Convert = func(ctx context.Context, object *unstructured.Unstructured, version string) (*unstructured.Unstructured, error) {
				if c.fails(object) {
					return nil, fmt.Errorf("the operator returned %w", ErrInternal)
				}
				return copyAll.convert(ctx, object, version)
			}

			got, err := check.Run(t.Context(), filled)

			expect.ErrorIs(t, "error", err, c.wantErr)
			expect.Equal(t, "findings", got, Findings{})
		})
	}
}
