// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
)

// strategicDiff returns the strategic merge patch that changes the document before to after. The type of obj
// defines how each field is merged.
//
// apimachinery's strategicpatch computes the patch. Its input is prepared where it would fail, or where its patch would
// not lead to the wanted document:
//
//   - A list whose merge keys are not unique is replaced as a whole, because the server would patch the wrong item.
//     An example is a Service with one port for both TCP and UDP.
//   - A value that the Go type does not describe, such as the content of a runtime.RawExtension, is replaced as a whole.
//   - A new order of a list of strings is part of the patch. A value that has not changed is never part of it.
//   - A long list is compared item by item, which gives the same patch in linear time.
func strategicDiff(before, after []byte, obj Object) ([]byte, error) {
	schema, err := strategicpatch.NewPatchMetaFromStruct(obj)
	if err != nil {
		return nil, err
	}
	var object change[map[string]any]
	if err := errors.Join(json.Unmarshal(before, &object.before), json.Unmarshal(after, &object.after)); err != nil {
		return nil, err
	}
	if object, err = prepareObject(object, schema); err != nil {
		return nil, fmt.Errorf("%T does not define how to merge a changed field, use a typed object or MergeFrom: %w", obj, err)
	}
	patch, err := strategicpatch.CreateTwoWayMergeMapPatchUsingLookupPatchMeta(object.before, object.after, schema)
	if err != nil {
		return nil, err
	}
	return json.Marshal(patch)
}

// A change is two versions of a JSON value.
type change[T any] struct{ before, after T }

// changeOf returns the two versions of a field, if both have the type T.
func changeOf[T any](object change[map[string]any], key string) (change[T], bool) {
	before, wasT := object.before[key].(T)
	after, isT := object.after[key].(T)
	return change[T]{before, after}, wasT && isT
}

// prepareObject returns prepared copies of an object, or an error if the object must be replaced as a whole.
func prepareObject(object change[map[string]any], schema strategicpatch.LookupPatchMeta) (change[map[string]any], error) {
	prepared := change[map[string]any]{maps.Clone(object.before), maps.Clone(object.after)}
	for key := range object.after {
		inner, isObject := changeOf[map[string]any](object, key)
		list, isList := changeOf[[]any](object, key)
		var err error
		switch {
		case !isObject && !isList:
		case reflect.DeepEqual(object.before[key], object.after[key]):
			hideUnchanged(prepared, key)
		case isObject:
			err = prepareObjectField(prepared, key, inner, schema)
		default:
			err = prepareListField(prepared, key, list, schema)
		}
		if err != nil {
			return object, err
		}
	}
	return prepared, nil
}

// prepareObjectField prepares a changed field of parent that is an object.
func prepareObjectField(parent change[map[string]any], key string, object change[map[string]any], schema strategicpatch.LookupPatchMeta) error {
	schema, tags, err := schema.LookupPatchMetadataForStruct(key)
	if err != nil || slices.Contains(tags.GetPatchStrategies(), "replace") {
		return err
	}
	if prepared, err := prepareObject(object, schema); err == nil {
		parent.before[key], parent.after[key] = prepared.before, prepared.after
		return nil
	}
	replacement := replaceDirective()
	maps.Copy(replacement, object.after)
	sendAsItIs(parent, key, replacement)
	return nil
}

// prepareListField prepares a changed field of parent that is a list.
func prepareListField(parent change[map[string]any], key string, list change[[]any], schema strategicpatch.LookupPatchMeta) error {
	itemSchema, tags, err := schema.LookupPatchMetadataForSlice(key)
	if err != nil || !slices.Contains(tags.GetPatchStrategies(), "merge") {
		return err
	}
	mergeKey := tags.GetPatchMergeKey()
	if mergeKey == "" {
		parent.before[key], parent.after[key] = distinct(list.before), distinct(list.after)
		if len(list.before) > 0 && len(list.after) > 0 {
			sendAsItIs(parent, orderDirective+key, distinct(list.after)) // the same as strategicpatch sends, if it does
		}
		return nil
	}
	prepared, ok := prepareItems(list, mergeKey, itemSchema)
	if !ok {
		sendAsItIs(parent, key, append([]any{replaceDirective()}, list.after...))
		return nil
	}
	parent.before[key], parent.after[key] = prepared.before, prepared.after
	if len(list.before) > 0 && len(list.after) > longList {
		return prepareLongList(parent, key, prepared, mergeKey, schema)
	}
	return nil
}

// longList is the length above which strategicpatch gets the items of a list one at a time. It sorts the changed items
// with a linear search in each comparison, which takes minutes for 10,000.
const longList = 256

// prepareLongList puts the finished patch of a prepared list into parent, whose schema it takes.
func prepareLongList(parent change[map[string]any], key string, list change[[]any], mergeKey string, schema strategicpatch.LookupPatchMeta) error {
	before, _ := positionsByKey(list.before, mergeKey)
	after, _ := positionsByKey(list.after, mergeKey)
	if len(before) < len(list.before) || len(after) < len(list.after) {
		return nil // strategicpatch reports the item without a key
	}
	var items, order []any
	for _, item := range list.after {
		id := item.(map[string]any)[mergeKey]
		order = append(order, map[string]any{mergeKey: id})
		old := []any{}
		if i, existed := before[fmt.Sprint(id)]; existed {
			old = append(old, list.before[i])
		}
		patch, err := strategicpatch.CreateTwoWayMergeMapPatchUsingLookupPatchMeta(map[string]any{key: old}, map[string]any{key: []any{item}}, schema)
		if err != nil {
			return err
		}
		changed, _ := patch[key].([]any)
		items = append(items, changed...)
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, kept := after[name]; !kept {
			items = append(items, strategicpatch.CreateDeleteDirective(mergeKey, list.before[before[name]].(map[string]any)[mergeKey]))
		}
	}
	hideUnchanged(parent, key)
	if len(items) > 0 {
		sendAsItIs(parent, key, items)
	}
	sendAsItIs(parent, orderDirective+key, order)
	return nil
}

// prepareItems returns prepared copies of a list with a merge key, or false if the list must be replaced as a whole.
func prepareItems(list change[[]any], mergeKey string, schema strategicpatch.LookupPatchMeta) (change[[]any], bool) {
	before, wasUnique := positionsByKey(list.before, mergeKey)
	after, isUnique := positionsByKey(list.after, mergeKey)
	if !wasUnique || !isUnique {
		return list, false
	}
	prepared := change[[]any]{slices.Clone(list.before), slices.Clone(list.after)}
	for key, j := range after {
		i, existed := before[key]
		if !existed {
			continue
		}
		item, err := prepareObject(change[map[string]any]{list.before[i].(map[string]any), list.after[j].(map[string]any)}, schema)
		if err != nil {
			return list, false
		}
		prepared.before[i], prepared.after[j] = item.before, item.after
	}
	return prepared, true
}

// positionsByKey returns the position of each item by its merge key. It leaves out items without one, which strategicpatch reports.
func positionsByKey(list []any, mergeKey string) (positions map[string]int, unique bool) {
	positions = make(map[string]int, len(list))
	for i, item := range list {
		fields, _ := item.(map[string]any)
		if fields[mergeKey] == nil {
			continue
		}
		key := fmt.Sprint(fields[mergeKey])
		if _, twice := positions[key]; twice {
			return nil, false
		}
		positions[key] = i
	}
	return positions, true
}

// distinct returns a list without repeated values. strategicpatch would delete a value of which only one copy is gone.
func distinct(list []any) []any {
	seen := make(map[string]bool, len(list))
	return slices.DeleteFunc(slices.Clone(list), func(value any) bool {
		text := fmt.Sprint(value)
		again := seen[text]
		seen[text] = true
		return again
	})
}

// sendAsItIs makes a field new, so that strategicpatch copies its value into the patch.
func sendAsItIs(object change[map[string]any], key string, value any) {
	delete(object.before, key)
	object.after[key] = value
}

// hideUnchanged keeps a field out of the patch. Its key stays, because $retainKeys must name it.
func hideUnchanged(object change[map[string]any], key string) {
	object.before[key], object.after[key] = true, true
}

const orderDirective = "$setElementOrder/"

func replaceDirective() map[string]any { return map[string]any{"$patch": "replace"} }
