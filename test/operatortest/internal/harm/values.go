// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harm

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// AddChangedValues adds each value outside the metadata and status that an object does not keep. It
// must never show a value, because any object may hold a secret.
func (s Set) AddChangedValues(before, after *unstructured.Unstructured) {
	var paths []string
	for name, value := range before.Object {
		if name != "apiVersion" && name != "metadata" && name != "status" {
			paths = append(paths, notKept(name, value, after.Object[name])...)
		}
	}

	// A further label in a Service's selector is no harmless addition, since it can exclude every pod.
	if kindOf(before) == "Service" {
		const selector = "spec.selector"
		paths = append(paths, notKept(selector, field(after, selector), field(before, selector))...)
	}

	for _, path := range paths {
		s.Add(before, changed.at(path), "does not keep the value of "+path+", so whatever relies on the old value may stop working")
	}
}

// notKept returns the paths of the values in old that current lacks. Additions do not count, and
// only a list of plain values has an order, so a path has no indexes.
func notKept(path string, old, current any) (paths []string) {
	switch old := old.(type) {
	case nil: // null means the same as a missing field
	case map[string]any:
		fields, _ := current.(map[string]any)
		for name, value := range old {
			paths = append(paths, notKept(path+"."+name, value, fields[name])...)
		}
	case []any:
		items, _ := current.([]any)
		if isPlain(old) && !isSubsequence(old, items) {
			return []string{path}
		}
		for _, item := range old {
			paths = append(paths, itemNotKept(path, item, items)...)
		}
	default:
		if old != current {
			return []string{path}
		}
	}

	// Name a missing struct or list once, rather than each of its values.
	if current == nil && len(paths) > 0 {
		return []string{path}
	}
	return paths
}

// isPlain reports whether list has only strings, numbers and Booleans, as a container's args do.
func isPlain(list []any) bool {
	return !slices.ContainsFunc(list, func(item any) bool {
		_, isMap := item.(map[string]any)
		_, isList := item.([]any)
		return isMap || isList
	})
}

// isSubsequence reports whether items has all the plain values of old, in the same order.
func isSubsequence(old, items []any) bool {
	for _, item := range items {
		if len(old) > 0 && old[0] == item {
			old = old[1:]
		}
	}
	return len(old) == 0
}

// itemNotKept is notKept for an item of a list. The item is kept if any of items has all its values.
// Otherwise, the most similar one only decides which paths are named.
func itemNotKept(path string, old any, items []any) []string {
	if len(items) == 0 {
		return []string{path}
	}

	namesakes := slices.DeleteFunc(slices.Clone(items), func(item any) bool { return nameOf(item) != nameOf(old) })
	if len(namesakes) > 0 {
		items = namesakes
	}

	closest := notKept(path, old, items[0])
	for _, item := range items[1:] {
		if len(closest) == 0 {
			break
		}
		if lacking := notKept(path, old, item); len(lacking) < len(closest) {
			closest = lacking
		}
	}
	return closest
}

// nameOf returns the name of a list item, such as a container, or "" if it has none.
func nameOf(item any) string {
	fields, _ := item.(map[string]any)
	name, _ := fields["name"].(string)
	return name
}
