// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"maps"
	"reflect"
)

// merge applies the changes from before to after to original. original is the
// document from the request. before is the same after decoding it into a Go
// type, and after is the result of the defaulter. This way, fields that the Go
// type does not know are kept, and empty fields that it adds or omits are not
// changed.
func merge(original, before, after any) any {
	switch after := after.(type) {
	case map[string]any:
		original, isObject := original.(map[string]any)
		before, wasObject := before.(map[string]any)
		if isObject && wasObject {
			return mergeObjects(original, before, after)
		}
	case []any:
		original, isList := original.([]any)
		before, wasList := before.([]any)
		if isList && wasList && len(original) == len(before) {
			return mergeLists(original, before, after)
		}
	}
	// Comparing any earlier would read each value once for each level above it.
	if reflect.DeepEqual(before, after) {
		return original
	}
	return after
}

func mergeObjects(original, before, after map[string]any) map[string]any {
	merged := maps.Clone(original)
	for key := range before {
		if _, stays := after[key]; !stays {
			delete(merged, key)
		}
	}
	for key, value := range after {
		originalValue, inOriginal := original[key]
		beforeValue, inBefore := before[key]
		switch {
		case inOriginal && inBefore:
			merged[key] = merge(originalValue, beforeValue, value)
		case !inBefore || !reflect.DeepEqual(beforeValue, value):
			merged[key] = value
		}
	}
	return merged
}

// mergeLists finds the old item for each new one by its name or by its
// position. Items of one name are paired in their order.
func mergeLists(original, before, after []any) []any {
	byName := map[string][]int{}
	for i, item := range before {
		byName[nameOf(item)] = append(byName[nameOf(item)], i)
	}
	merged := make([]any, len(after))
	fromEnd := len(before) - len(after)
	for i, item := range after {
		name, named := nameOf(item), -1
		if left := byName[name]; name != "" && len(left) > 0 {
			named, byName[name] = left[0], left[1:]
		}
		switch {
		case fromEnd == 0 && (name == "" || name == nameOf(before[i])):
			merged[i] = merge(original[i], before[i], item)
		case i < len(before) && reflect.DeepEqual(before[i], item):
			merged[i] = original[i]
		case i+fromEnd >= 0 && reflect.DeepEqual(before[i+fromEnd], item):
			merged[i] = original[i+fromEnd]
		case named >= 0:
			merged[i] = merge(original[named], before[named], item)
		default:
			merged[i] = item
		}
	}
	return merged
}

// nameOf returns the name of a list item, such as a container, or "".
func nameOf(item any) string {
	object, _ := item.(map[string]any)
	name, _ := object["name"].(string)
	return name
}
