// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rejection

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
)

// exclusionTexts are how validation says that two fields cannot both be present.
var exclusionTexts = []string{
	"may not specify more than", "may not have more than one", "may not be specified when", "cannot be both set", "cannot set both",
	"may only be", "can only be set when", "only allowed for updateStrategy",
}

// isExclusion reports whether a field is rejected because another one is present. If only their values do not fit, such as a request
// and a limit, somebody has chosen the other value, and a person must decide.
func isExclusion(cause metav1.StatusCause) bool {
	isOneOfSeveralPorts := cause.Type == metav1.CauseTypeFieldValueRequired && withoutIndexes(cause.Field) == "spec.ports.name"
	mentions := func(text string) bool { return strings.Contains(cause.Message, text) }
	return cause.Type == metav1.CauseTypeFieldValueDuplicate || isOneOfSeveralPorts || slices.ContainsFunc(exclusionTexts, mentions)
}

// EmptiedFields returns the objects in a custom resource whose last field an apply has removed, as paths without indexes. The server
// makes such an object null, and then rejects it.
func EmptiedFields(err error) (fields []string) {
	for _, cause := range FieldErrors(err) {
		if strings.Contains(cause.Message, `must be of type object: "null"`) {
			fields = append(fields, withoutIndexes(cause.Field))
		}
	}
	return fields
}

// DropEmptied removes the empty objects at fields from an object at path, and the parents that this leaves empty.
func DropEmptied(object jsontree.Object, path string, fields []string) {
	for name, value := range object {
		at := strings.TrimPrefix(path+"."+name, ".")
		items, _ := value.([]any)
		for _, item := range items {
			inner, _ := item.(jsontree.Object)
			DropEmptied(inner, at, fields)
		}
		if inner, isObject := value.(jsontree.Object); isObject {
			hadFields := len(inner) > 0
			DropEmptied(inner, at, fields)
			if len(inner) == 0 && (hadFields || slices.Contains(fields, at)) {
				delete(object, name)
			}
		}
	}
}

// RepairPaths returns the path of the object or list around each rejected field, without indexes. It returns nil unless all are
// exclusions below the spec of a built-in kind: resetting more would remove too much of what others have added.
func RepairPaths(kind schema.GroupKind, err error) (paths [][]string) {
	switch {
	case !kinds.IsBuiltIn(kind) || kinds.HoldsData(kind):
		return nil
	case strings.Contains(err.Error(), duplicateNodePort):
		return [][]string{{"spec", "ports"}}
	case kind == kinds.PDB && slices.ContainsFunc(FieldErrors(err), isExclusion):
		return [][]string{{"spec"}} // minAvailable and maxUnavailable exclude each other, and the spec has little else
	}
	for _, cause := range FieldErrors(err) {
		path := strings.Split(withoutIndexes(cause.Field), ".")
		if !strings.HasSuffix(cause.Field, "]") {
			path = path[:len(path)-1]
		}
		if len(path) < 2 || path[0] != "spec" || !isExclusion(cause) {
			return nil
		}
		paths = append(paths, path)
	}
	return paths
}

// Reset returns theirs with our content at path, unless they have all of it already. It may change both arguments.
func Reset(ours, theirs any, path []string) any {
	if ours == nil || theirs == nil || jsontree.Contains(theirs, ours) {
		return theirs
	}
	if our, isList := ours.([]any); isList {
		their, _ := theirs.([]any)
		return resetItems(our, their, path)
	}
	if len(path) == 0 {
		return ours
	}
	if their, isObject := theirs.(jsontree.Object); isObject && their[path[0]] != nil {
		their[path[0]] = Reset(jsontree.At(ours, path[0]), their[path[0]], path[1:])
	}
	return theirs
}

// resetItems is Reset for lists. It pairs the items by name, and those with other names stay.
func resetItems(ours, theirs []any, path []string) (items []any) {
	for _, item := range theirs {
		name := jsontree.StringAt(item, "name")
		i := slices.IndexFunc(ours, func(our any) bool { return jsontree.StringAt(our, "name") == name })
		if i >= 0 {
			items = append(items, Reset(ours[i], item, path))
			ours = slices.Delete(ours, i, i+1)
		} else if name != "" || len(path) > 0 {
			items = append(items, item)
		}
	}
	if len(path) == 0 {
		items = append(items, ours...)
	}
	return items
}
