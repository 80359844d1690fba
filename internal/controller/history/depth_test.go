// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// A wrapFunc puts a JSON value one level deeper.
type wrapFunc func(inner any) any

// Comparing two deeply nested objects must not take quadratic time. Each visit of a map allocates,
// so allocations measure the work without a clock.
func TestWorkGrowsLinearlyWithDepth(t *testing.T) {
	const depth = 150
	const maxRatio = 6 // At four times the depth, linear growth gives 4 and quadratic growth 16.
	nestings := map[string]wrapFunc{
		"maps":       func(inner any) any { return map[string]any{"a": inner} },
		"empty keys": func(inner any) any { return map[string]any{"": inner} },
		"lists":      func(inner any) any { return []any{map[string]any{"name": "a", "items": inner}} },
	}
	for name, wrap := range nestings {
		t.Run(name, func(t *testing.T) {
			deep := allocationsToCompare(t, wrap, 4*depth)
			shallow := allocationsToCompare(t, wrap, depth)

			if ratio := deep / shallow; ratio > maxRatio {
				t.Errorf("4 times the depth takes %.1f times the allocations, want at most %d", ratio, maxRatio)
			}
		})
	}
}

// allocationsToCompare measures the comparison of two objects that differ in their innermost value.
func allocationsToCompare(t *testing.T, wrap wrapFunc, depth int) float64 {
	before := nestedObject(wrap, depth, "old")
	after := nestedObject(wrap, depth, "new")
	return testing.AllocsPerRun(1, func() {
		got := changedFields(before, after)
		if len(got) != 1 || !strings.HasPrefix(got[0], "spec") {
			t.Errorf("depth %d: got the fields %q, want one in the spec", depth, got)
		}
	})
}

// nestedObject returns an object whose spec is value, wrapped depth times.
func nestedObject(wrap wrapFunc, depth int, value any) *unstructured.Unstructured {
	for range depth {
		value = wrap(value)
	}
	return &unstructured.Unstructured{Object: map[string]any{"spec": value}}
}
