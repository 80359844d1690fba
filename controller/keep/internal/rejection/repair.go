// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rejection

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
)

// EmptiedFields returns the paths, without list indexes, of the objects that err rejects for being
// null. When an apply removes the last field of an object in a custom resource, the server turns
// the object into null, which then fails validation.
func EmptiedFields(err error) (fields []string) {
	for _, cause := range FieldErrors(err) {
		if strings.Contains(cause.Message, `must be of type object: "null"`) {
			fields = append(fields, withoutIndexes(cause.Field))
		}
	}
	return fields
}

// DropEmptied removes the empty objects whose paths are in fields, and any parent that becomes
// empty as a result. path is the path of object itself, or "" for the root.
func DropEmptied(object jsontree.Object, path string, fields []string) {
	for name, value := range object {
		fieldPath := strings.TrimPrefix(path+"."+name, ".")
		items, _ := value.([]any)
		for _, item := range items {
			inner, _ := item.(jsontree.Object)
			DropEmptied(inner, fieldPath, fields)
		}

		if inner, isObject := value.(jsontree.Object); isObject {
			hadFields := len(inner) > 0
			DropEmptied(inner, fieldPath, fields)
			if len(inner) == 0 && (hadFields || slices.Contains(fields, fieldPath)) {
				delete(object, name)
			}
		}
	}
}

// wholeSpecs are the names of the fields that are or contain a whole spec.
var wholeSpecs = []string{"spec", "template", "jobTemplate"}

// RepairPaths determines which parts of a stored object to reset after an apply failed with err. A
// field is often rejected because it conflicts with a sibling that someone else set, such as a
// second handler in a probe, so each path leads to the object or list that encloses a rejected
// field. The paths have no list indexes, and are meant for Reset.
//
// It returns nil if a repair would be unsafe:
//   - The kind is not built in, or holds data.
//   - A path is outside the spec.
//   - A path is a whole spec, such as that of a pod template, so resetting it would remove
//     unrelated settings that others have made. A PodDisruptionBudget's spec is exempt from this.
func RepairPaths(kind schema.GroupKind, err error) (paths [][]string) {
	switch {
	case !kinds.IsBuiltIn(kind) || kinds.HoldsData(kind):
		return nil
	case strings.Contains(err.Error(), duplicateNodePort):
		return [][]string{{"spec", "ports"}}
	case kind == kinds.PDB && len(FieldErrors(err)) > 0:
		// Reset the whole spec, because the mutually exclusive minAvailable and maxUnavailable are
		// directly inside it. Reset preserves the eviction policy.
		return [][]string{{"spec"}}
	}

	for _, cause := range FieldErrors(err) {
		path := strings.Split(withoutIndexes(cause.Field), ".")
		// Go up to the enclosing object, unless the error names a list item or a securityContext, which
		// is itself the object whose fields conflict.
		if !strings.HasSuffix(cause.Field, "]") && !strings.HasSuffix(cause.Field, ".securityContext") {
			path = path[:len(path)-1]
		}
		if len(path) < 2 || path[0] != "spec" || slices.Contains(wholeSpecs, path[len(path)-1]) {
			return nil
		}
		paths = append(paths, path)
	}
	return paths
}

// Reset undoes other people's changes to one part of an object. It returns stored with the value at
// path replaced by the one in desired, apart from the restrictions that withRestrictions preserves.
// It leaves a value alone if it is missing on either side, or already contains everything that is
// desired. Reset may modify both arguments.
func Reset(desired, stored any, path []string) any {
	if desired == nil || stored == nil || jsontree.Contains(stored, desired) {
		return stored
	}
	if desiredItems, isList := desired.([]any); isList {
		storedItems, _ := stored.([]any)
		return resetItems(desiredItems, storedItems, path)
	}
	if len(path) == 0 {
		return withRestrictions(desired, stored)
	}
	if storedObject, isObject := stored.(jsontree.Object); isObject && storedObject[path[0]] != nil {
		storedObject[path[0]] = Reset(jsontree.At(desired, path[0]), storedObject[path[0]], path[1:])
	}
	return stored
}

// withRestrictions returns desired plus any restrictions that only stored has: resource limits,
// "allowPrivilegeEscalation: false" and the eviction policy. These are an administrator's choices,
// which a repair must not remove. If one of them caused the rejection, the repair is rejected too.
func withRestrictions(desired, stored any) any {
	desiredObject, isObject := desired.(jsontree.Object)
	storedObject, _ := stored.(jsontree.Object)
	if !isObject {
		return desired
	}

	for name, value := range storedObject {
		limits, isMap := value.(jsontree.Object)
		switch {
		case name == "limits" && isMap:
			keepLimits(desiredObject, storedObject, limits)
		case name == "allowPrivilegeEscalation" && value == false && desiredObject[name] == nil:
			desiredObject[name] = false
		case name == "unhealthyPodEvictionPolicy" && desiredObject[name] == nil:
			desiredObject[name] = value
		case slices.Contains([]string{"containers", "initContainers", "resources", "securityContext"}, name):
			// These fields can contain further restrictions.
			desiredObject[name] = Reset(desiredObject[name], value, nil)
		}
	}
	return desiredObject
}

// keepLimits copies any limits that desired lacks from stored, where both are the resources field
// of a container or pod. It also copies the matching request unless desired has one, because a pod
// with a limit but no request would request the whole limit and might not fit on any node.
func keepLimits(desired, stored, limits jsontree.Object) {
	for resource := range limits {
		if jsontree.At(desired, "limits", resource) != nil {
			continue
		}
		for _, list := range []string{"limits", "requests"} {
			if quantity := jsontree.At(stored, list, resource); quantity != nil {
				merged := jsontree.Object{resource: quantity}
				desiredList, _ := desired[list].(jsontree.Object)
				maps.Copy(merged, desiredList)
				desired[list] = merged
			}
		}
	}
}

// resetItems is Reset for lists. It pairs desired and stored items by name and resets each pair.
// Stored items without a partner, such as an injected sidecar, are kept.
//
// If path is empty, the list itself is being reset. Stored items that have neither a partner nor a
// name are then dropped, and desired items without a partner are appended.
func resetItems(desired, stored []any, path []string) (items []any) {
	for _, item := range stored {
		name := jsontree.StringAt(item, "name")
		i := slices.IndexFunc(desired, func(candidate any) bool { return jsontree.StringAt(candidate, "name") == name })
		if i >= 0 {
			items = append(items, Reset(desired[i], item, path))
			desired = slices.Delete(desired, i, i+1)
		} else if name != "" || len(path) > 0 {
			items = append(items, item)
		}
	}

	if len(path) == 0 {
		items = append(items, desired...)
	}
	return items
}
