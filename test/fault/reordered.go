// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

// This file compares two versions of an object to find reordered lists: those that have the same
// items in both versions, but in a different order. A list is named by its path, such as
// .spec.containers[web].env.

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// contentsByUID holds one version of each object, as decoded JSON.
type contentsByUID map[types.UID]map[string]any

// contentsOf indexes the objects of all resources in l.
func contentsOf(l listing) contentsByUID {
	contents := contentsByUID{}
	for _, objects := range l {
		for _, object := range objects {
			contents[object.GetUID()] = object.Object
		}
	}
	return contents
}

// objectWithoutStatus decodes the response to a write and reports whether it is an object. It
// removes the status, because reordering a list there does not restart any pods.
func (r *request) objectWithoutStatus() (object unstructured.Unstructured, ok bool) {
	if err := object.UnmarshalJSON(r.result); err != nil {
		return unstructured.Unstructured{}, false
	}
	delete(object.Object, "status")
	return object, true
}

// firstReorderedList compares object with its version in before. It returns the first reordered
// list that the scenario does not ignore. An object that is not in before has none.
func (r *run) firstReorderedList(resource string, before contentsByUID, object unstructured.Unstructured) (place, bool) {
	key := keyOf(resource, object.GetNamespace(), object.GetName())
	for _, path := range reorderedPaths("", before[object.GetUID()], object.Object) {
		where := place{object: key, field: path}
		if !r.expected.excluded(where) {
			return where, true
		}
	}
	return place{}, false
}

// reorderedPaths compares two versions of the JSON value at path, and returns the paths of the
// reordered lists in it. If before is missing or has another type than after, it counts as empty.
func reorderedPaths(path string, before, after any) []string {
	switch after := after.(type) {
	case map[string]any:
		beforeMap, _ := before.(map[string]any)
		return reorderedPathsInMap(path, beforeMap, after)
	case []any:
		beforeList, _ := before.([]any)
		return reorderedPathsInList(path, beforeList, after)
	default:
		return nil
	}
}

// reorderedPathsInMap searches the fields in alphabetical order, so that reports are repeatable.
func reorderedPathsInMap(path string, before, after map[string]any) []string {
	var paths []string
	for _, field := range slices.Sorted(maps.Keys(after)) {
		if field == "managedFields" {
			continue // The API server chooses the order of this list.
		}
		paths = append(paths, reorderedPaths(path+"."+field, before[field], after[field])...)
	}
	return paths
}

// reorderedPathsInList returns path itself if the list is reordered, and otherwise searches its
// items. A list that has grown or shrunk is not searched, because its items cannot be paired.
func reorderedPathsInList(path string, before, after []any) []string {
	if len(before) != len(after) || reflect.DeepEqual(before, after) {
		return nil
	}
	if slices.Equal(sortedTexts(before), sortedTexts(after)) {
		return []string{path}
	}

	// The items themselves differ, perhaps by a reordered list inside them.
	var paths []string
	for i, item := range after {
		paths = append(paths, reorderedPaths(pathOfItem(path, i, item), before[i], item)...)
	}
	return paths
}

// pathOfItem identifies an item by its name if it has one, and otherwise by its index.
func pathOfItem(listPath string, index int, item any) string {
	if object, ok := item.(map[string]any); ok && object["name"] != nil {
		return fmt.Sprintf("%s[%v]", listPath, object["name"])
	}
	return fmt.Sprintf("%s[%d]", listPath, index)
}

// sortedTexts returns an order-independent form of a list. Equal items produce equal text, because
// fmt sorts map keys.
func sortedTexts(items []any) []string {
	var texts []string
	for _, item := range items {
		texts = append(texts, fmt.Sprint(item))
	}
	slices.Sort(texts)
	return texts
}
