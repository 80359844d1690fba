// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package jsontree walks and compares decoded JSON, such as the content of an unstructured object.
// It names each value by its path, such as ".spec.ports[0].name", and treats null as absent.
package jsontree

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// A Member is a field of an object, or an item of a list.
type Member struct {
	// Step is what the member adds to its parent's path, such as ".name" or "[0]". It is unique
	// within the parent.
	Step  string
	Value any
}

// A Layout returns the members of the object or list at path, and nothing for any other value. It
// determines the order of a walk, and which values of two trees correspond to each other.
type Layout func(path string, value any) []Member

// ByPosition is the Layout that names fields by their sorted keys, and items by their indexes.
func ByPosition(_ string, value any) (members []Member) {
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			members = append(members, Member{"." + key, value[key]})
		}
	case []any:
		for i, item := range value {
			members = append(members, Member{fmt.Sprintf("[%d]", i), item})
		}
	}
	return members
}

// listIndex matches an index in a path, such as "[0]".
var listIndex = regexp.MustCompile(`\[\d+\]`)

// WithoutIndexes removes the list indexes from a path of ByPosition.
func WithoutIndexes(path string) string { return listIndex.ReplaceAllString(path, "") }

// IsScalar reports whether value is a string, a number or a Boolean.
func IsScalar(value any) bool {
	switch value.(type) {
	case nil, map[string]any, []any:
		return false
	}
	return true
}

// Walk calls visit for each value in tree, parents before their members. counterpart is what other
// has in the same place, or nil. If visit returns false, Walk skips the value's members.
func Walk(tree, other any, layout Layout, visit func(path string, value, counterpart any) bool) {
	var walk func(path string, value, counterpart any)
	walk = func(path string, value, counterpart any) {
		if value == nil || !visit(path, value, counterpart) {
			return
		}

		counterparts := map[string]any{}
		for _, member := range layout(path, counterpart) {
			counterparts[member.Step] = member.Value
		}
		for _, member := range layout(path, value) {
			walk(path+member.Step, member.Value, counterparts[member.Step])
		}
	}
	walk("", tree, other)
}

// Flatten returns the scalars of tree by their paths, each converted by convert. It leaves out
// everything at or below a path for which skip returns true.
func Flatten[V any](tree any, layout Layout, skip func(path string) bool, convert func(path string, scalar any) V) map[string]V {
	flat := map[string]V{}
	Walk(tree, nil, layout, func(path string, value, _ any) bool {
		if skip(path) {
			return false
		}
		if IsScalar(value) {
			flat[path] = convert(path, value)
		}
		return true
	})
	return flat
}

// Differences returns the sorted paths at which two flattened trees differ. A path that only one of
// them has is compared with the zero value.
func Differences[V comparable](a, b map[string]V) []string {
	paths := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	paths = slices.DeleteFunc(paths, func(path string) bool { return a[path] == b[path] })
	slices.Sort(paths)
	return slices.Compact(paths)
}
