// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

var nestings = map[string]func(inner any) any{
	"maps":       func(inner any) any { return map[string]any{"a": inner} },
	"empty keys": func(inner any) any { return map[string]any{"": inner} },
	"lists":      func(inner any) any { return []any{map[string]any{"name": "a", "items": inner}} },
}

func nestedObject(nest func(any) any, depth int, value any) *unstructured.Unstructured {
	for range depth {
		value = nest(value)
	}
	return &unstructured.Unstructured{Object: map[string]any{"spec": value}}
}

// Each visit of a map allocates, so allocations count the work without a clock.
func TestWorkGrowsLinearlyWithDepth(t *testing.T) {
	for name, nest := range nestings {
		t.Run(name, func(t *testing.T) {
			work := func(depth int) float64 {
				before, after := nestedObject(nest, depth, "old"), nestedObject(nest, depth, "new")
				return testing.AllocsPerRun(1, func() {
					if got := changedFields(before, after); len(got) != 1 || !strings.HasPrefix(got[0], "spec") {
						t.Errorf("depth %d: got the fields %q, want one in the spec", depth, got)
					}
				})
			}
			if ratio := work(600) / work(150); ratio > 6 {
				t.Errorf("four times the depth takes %.1f times the allocations, want at most 6", ratio)
			}
		})
	}
}
