// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"maps"
	"reflect"
)

// merge returns the document that a defaulter's result stands for. original is
// the document of the request, before is the same after a trip through the Go
// type, and after is the result. lists counts the lists above these values.
//
// The document is after, with two things from original: the fields that the Go
// type does not know or omits, and the spelling of values that the defaulter did
// not change, such as 1h for 1h0m0s.
func merge(original, before, after any, lists int) any {
	switch after := after.(type) {
	case map[string]any:
		originalFields, isObject := original.(map[string]any)
		beforeFields, wasObject := before.(map[string]any)
		// One of them can be missing: the request omits a struct, or omitzero one that has only unknown fields.
		if (isObject || original == nil) && (wasObject || before == nil) {
			return mergeObjects(originalFields, beforeFields, after, lists)
		}
	case []any:
		original, isList := original.([]any)
		before, wasList := before.([]any)
		if isList && wasList && len(original) == len(before) {
			return mergeLists(original, before, after, lists)
		}
	}
	// Comparing any earlier would read each value once for each level above it.
	if original != nil && reflect.DeepEqual(before, after) {
		return original
	}
	// This includes empty values that the request lacks: the schema may require them, or have defaults inside them.
	return after
}

func mergeObjects(original, before, after map[string]any, lists int) map[string]any {
	merged := make(map[string]any, len(after))
	maps.Copy(merged, original)
	for key := range before {
		if _, stays := after[key]; !stays {
			delete(merged, key)
		}
	}
	for key, value := range after {
		if old, had := before[key]; had && old == nil && value == nil {
			continue // a nil list or pointer without omitempty; the API server would reject the null
		}
		merged[key] = merge(original[key], before[key], value, lists)
	}
	return merged
}

func mergeLists(original, before, after []any, lists int) []any {
	merged := make([]any, len(after))
	for i, old := range matchItems(before, after, lists) {
		if old == noItem {
			merged[i] = after[i]
		} else {
			merged[i] = merge(original[old], before[old], after[i], lists+1)
		}
	}
	return merged
}
