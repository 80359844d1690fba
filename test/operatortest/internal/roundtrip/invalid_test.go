// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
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
	setUp := func(t *testing.T, sample string) (Check, *unstructured.Unstructured) {
		test := checkCase{fields: booleanField, sample: sample, conversion: convertSpecs(unchanged[plain[bool]], unchanged)}
		check, filled := test.setUp(t)
		check.Convert = func(ctx context.Context, object *unstructured.Unstructured, version string) (*unstructured.Unstructured, error) {
			if a, _, _ := unstructured.NestedBool(object.Object, "spec", "a"); a {
				return nil, fmt.Errorf("the operator returned %w", ErrInternal)
			}
			return test.conversion.convert(ctx, object, version)
		}
		return check, filled
	}

	t.Run("passes for a made-up value", func(t *testing.T) {
		check, filled := setUp(t, "a: false")

		got, err := check.Run(t.Context(), filled)

		harness.Must(t, err)
		expect.Equal(t, "findings", got, Findings{})
	})
	t.Run("fails for the sample", func(t *testing.T) {
		check, filled := setUp(t, "a: true")

		_, err := check.Run(t.Context(), filled)

		expect.ErrorIs(t, "error", err, ErrInternal)
	})
}
