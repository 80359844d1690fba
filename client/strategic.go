// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/rawjson"
)

// strategicDiff returns the strategic merge patch that changes the document before to after. The type of obj
// defines how each field is merged. Like mergeDiff, it compares JSON text. The patch is the same as that of
// apimachinery's strategicpatch, except where that one does not lead to the wanted document:
//
//   - A list with duplicate merge keys is replaced as a whole: patching its elements would change the wrong
//     one. An example is a Service that has a port for both TCP and UDP. The server then puts elements with the
//     same key next to each other.
//   - A value that the Go type does not describe, for example in a runtime.RawExtension, is replaced as a
//     whole. strategicpatch returns an error.
//   - A new order of a list of primitive values is part of the patch. An unchanged list is not.
func strategicDiff(before, after []byte, obj Object) ([]byte, error) {
	if form := apiutil.FormOf(obj); form != apiutil.Typed {
		return nil, fmt.Errorf("create strategic merge patch: %T is %s, not typed: use MergeFrom", obj, form)
	}
	before, after = bytes.TrimSpace(before), bytes.TrimSpace(after)
	if !isObject(before) || !isObject(after) {
		return nil, errors.New("create strategic merge patch: the objects are not encoded as JSON objects")
	}
	differs := patchFieldsOf(reflect.TypeOf(obj)).differs
	patch, err := appendFields(append(make([]byte, 0, patchCapacity), '{'), before, after, differs)
	if err != nil {
		return nil, fmt.Errorf("create strategic merge patch of %T: %w", obj, err)
	}
	return append(patch, '}'), nil
}

// errNotMergeable means that a difference cannot be expressed by merging: the object or list around it has to be replaced.
var errNotMergeable = errors.New("the Go type does not define how to merge a changed field")

// patchFields maps the JSON names of a struct's fields to how they are patched.
type patchFields map[string]patchField

// A patchField defines how a field is patched.
type patchField struct {
	// elem is the type of the object or of the list's elements. Its fields are looked up only when needed,
	// because types can be recursive.
	elem reflect.Type
	// list is set for lists, except lists of lists.
	list bool
	// merge is set for lists that are merged: by mergeKey or, if that is empty, as a set of primitive values.
	merge bool
	// mergeKey includes its quotes.
	mergeKey []byte
	// replace is set for objects that are replaced as a whole.
	replace bool
	// retainKeys is set if the patch of an object, or of a list element, must list the fields to keep.
	retainKeys bool
}

// differs is the fieldDiff of an object with these fields.
func (fields patchFields) differs(patch, key, before, after []byte) ([]byte, error) {
	lists := isList(before) && isList(after)
	if !lists && !(isObject(before) && isObject(after)) {
		return append(appendKey(patch, key), after...), nil
	}
	field, known := fields[string(key[1:len(key)-1])]
	switch {
	case !known, lists && !field.list:
		return patch, errNotMergeable
	case field.replace, lists && !field.merge:
		return append(appendKey(patch, key), after...), nil
	case !lists:
		return field.appendObject(patch, key, before, after)
	case len(field.mergeKey) == 0:
		return appendPrimitiveList(patch, key, before, after)
	default:
		return field.appendKeyedList(patch, key, before, after)
	}
}

func isList(value []byte) bool { return len(value) > 1 && value[0] == '[' }

// elemDiff is the fieldDiff for the fields of the object or of a list element.
func (f patchField) elemDiff() fieldDiff { return patchFieldsOf(f.elem).differs }

func (f patchField) appendObject(patch, key, before, after []byte) ([]byte, error) {
	end := len(patch)
	patch, err := appendObject(patch, key, before, after, f.elemDiff())
	if errors.Is(err, errNotMergeable) {
		return appendReplacement(patch[:end], key, `{"$patch":"replace"`, after), nil
	}
	if err != nil || len(patch) == end || !f.retainKeys {
		return patch, err
	}
	patch, err = appendRetainKeys(patch[:len(patch)-1], after)
	return append(patch, '}'), err
}

// appendReplacement appends a field with a directive that replaces the object or list instead of merging it.
func appendReplacement(patch, key []byte, directive string, after []byte) []byte {
	patch = append(appendKey(patch, key), directive...)
	rest := skipSpace(after[1:])
	if rest[0] != '}' && rest[0] != ']' {
		patch = append(patch, ',')
	}
	return append(patch, rest...)
}

// appendRetainKeys appends the list of fields to keep, if there are any.
func appendRetainKeys(patch, object []byte) ([]byte, error) {
	wanted, err := parseMembers(object)
	if err != nil {
		return patch, err
	}
	end := len(patch)
	patch = append(appendKey(patch, []byte(`"$retainKeys"`)), '[')
	inner := len(patch)
	for _, field := range wanted.sorted() {
		if !bytes.Equal(field.value, jsonNull) {
			patch = append(appendComma(patch), field.key...)
		}
	}
	if len(patch) == inner {
		return patch[:end], nil
	}
	return append(patch, ']'), nil
}

// appendPrimitiveList appends the patch of a list of primitive values, which the server treats as an ordered
// set.
func appendPrimitiveList(patch, key, before, after []byte) ([]byte, error) {
	old, err := primitiveElements(before)
	if err != nil {
		return patch, err
	}
	wanted, err := primitiveElements(after)
	if err != nil {
		return patch, err
	}
	if len(old) == 0 {
		return append(appendKey(patch, key), after...), nil
	}
	patch = appendMissing(patch, key, wanted, old)
	slices.SortFunc(old, bytes.Compare)
	patch = appendMissing(patch, directive("$deleteFromPrimitiveList/", key), old, wanted)
	if len(wanted) > 0 {
		patch = append(appendKey(patch, directive("$setElementOrder/", key)), after...)
	}
	return patch, nil
}

// directive returns the key of a patch directive for the list under key.
func directive(name string, key []byte) []byte {
	return slices.Concat([]byte{'"'}, []byte(name), key[1:])
}

// appendMissing appends the values that are missing in other, and nothing if there are none.
func appendMissing(patch, key []byte, values, other [][]byte) []byte {
	end := len(patch)
	patch = append(appendKey(patch, key), '[')
	inner := len(patch)
	for i, value := range values {
		same := func(v []byte) bool { return bytes.Equal(v, value) }
		if !slices.ContainsFunc(other, same) && !slices.ContainsFunc(values[:i], same) {
			patch = append(appendComma(patch), value...)
		}
	}
	if len(patch) == inner {
		return patch[:end]
	}
	return append(patch, ']')
}

func primitiveElements(list []byte) ([][]byte, error) {
	elements, err := parseElements(list)
	if slices.ContainsFunc(elements, func(e []byte) bool { return isObject(e) || isList(e) }) {
		return nil, errors.New("a list with patch strategy merge has no merge key, but holds objects or lists")
	}
	return elements, err
}

// appendKeyedList appends the patch of a list whose elements are identified by the merge key.
func (f patchField) appendKeyedList(patch, key, before, after []byte) ([]byte, error) {
	end := len(patch)
	patch, err := f.mergeKeyedList(patch, key, before, after)
	if errors.Is(err, errNotMergeable) {
		return appendReplacement(patch[:end], key, `[{"$patch":"replace"}`, after), nil
	}
	return patch, err
}

// mergeKeyedList is appendKeyedList without the fallback for errNotMergeable.
func (f patchField) mergeKeyedList(patch, key, before, after []byte) ([]byte, error) {
	old, err := f.elementsByKey(before)
	if err != nil {
		return patch, err
	}
	wanted, err := f.elementsByKey(after)
	if err != nil {
		return patch, err
	}
	if len(old.list) == 0 {
		return append(appendKey(patch, key), after...), nil
	}
	end := len(patch)
	patch = append(appendKey(patch, key), '[')
	inner := len(patch)
	if patch, err = f.appendElements(patch, old, wanted); err != nil {
		return patch, err
	}
	sameOrder := slices.EqualFunc(old.list, wanted.list, func(a, b member) bool { return bytes.Equal(a.key, b.key) })
	switch {
	case len(patch) > inner:
		patch = append(patch, ']')
	case sameOrder:
		return patch[:end], nil
	default:
		patch = patch[:end]
	}
	if len(wanted.list) == 0 {
		return patch, nil
	}
	patch = append(appendKey(patch, directive("$setElementOrder/", key)), '[')
	for _, element := range wanted.list {
		patch = append(f.appendMergeKey(patch, element), '}')
	}
	return append(patch, ']'), nil
}

// appendMergeKey starts a list element with its merge key.
func (f patchField) appendMergeKey(patch []byte, element member) []byte {
	return append(appendKey(append(appendComma(patch), '{'), f.mergeKey), element.key...)
}

// appendElements appends changed and new elements in order, then deletions.
func (f patchField) appendElements(patch []byte, old, wanted *members) ([]byte, error) {
	for i, element := range wanted.list {
		var err error
		switch previous := old.find(element.key, i); {
		case previous == nil:
			patch = append(appendComma(patch), element.value...)
		case !bytes.Equal(previous, element.value):
			if patch, err = f.appendElement(patch, previous, element); err != nil {
				return patch, err
			}
		}
	}
	for i, element := range old.sorted() {
		if wanted.find(element.key, i) == nil {
			patch = append(f.appendMergeKey(patch, element), `,"$patch":"delete"}`...)
		}
	}
	return patch, nil
}

func (f patchField) appendElement(patch, previous []byte, element member) ([]byte, error) {
	end := len(patch)
	patch = f.appendMergeKey(patch, element)
	inner := len(patch)
	patch, err := appendFields(patch, previous, element.value, f.elemDiff())
	if err != nil || len(patch) == inner {
		return patch[:end], err
	}
	if f.retainKeys {
		if patch, err = appendRetainKeys(patch, element.value); err != nil {
			return patch, err
		}
	}
	return append(patch, '}'), nil
}

// elementsByKey returns the elements of a list by the value of their merge key.
func (f patchField) elementsByKey(list []byte) (*members, error) {
	elements, err := parseElements(list)
	if err != nil {
		return nil, err
	}
	found := &members{list: make([]member, 0, len(elements))}
	for _, element := range elements {
		if !isObject(element) {
			return nil, fmt.Errorf("a list merged by %s holds %s", f.mergeKey, element)
		}
		fields, err := parseMembers(element)
		if err != nil {
			return nil, err
		}
		key := fields.find(f.mergeKey, 0)
		if key == nil {
			return nil, fmt.Errorf("a list element lacks the merge key %s", f.mergeKey)
		}
		if found.position(key) >= 0 {
			return nil, errNotMergeable
		}
		found.add(key, element)
	}
	return found, nil
}

// parseElements splits a JSON list into its elements.
func parseElements(list []byte) ([][]byte, error) {
	var elements [][]byte
	rest := skipSpace(list[1:])
	if len(rest) > 0 && rest[0] == ']' {
		return nil, nil
	}
	for {
		element, after, err := rawjson.SplitValue(rest)
		if err != nil {
			return nil, err
		}
		elements = append(elements, element)
		after = skipSpace(after)
		switch {
		case len(after) > 0 && after[0] == ',':
			rest = skipSpace(after[1:])
		case len(after) > 0 && after[0] == ']':
			return elements, nil
		default:
			return nil, errSyntax
		}
	}
}

// patchFieldsCache caches the patchFields of each struct type: reflect.Type → patchFields.
var patchFieldsCache sync.Map

// patchFieldsOf returns the fields of a struct or of a pointer to a struct. Other types have none.
func patchFieldsOf(t reflect.Type) patchFields {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	if known, ok := patchFieldsCache.Load(t); ok {
		return known.(patchFields)
	}
	fields, seen := patchFields{}, map[reflect.Type]bool{t: true}
	for level := []reflect.Type{t}; len(level) > 0; {
		level = slices.DeleteFunc(fields.addLevel(level), func(inner reflect.Type) bool { return seen[inner] })
		for _, inner := range level {
			seen[inner] = true
		}
	}
	patchFieldsCache.Store(t, fields)
	return fields
}

// addLevel adds the fields of the given structs, except names that are already known, and returns the structs
// embedded in them. As in encoding/json, an outer field hides embedded fields with the same name.
func (fields patchFields) addLevel(level []reflect.Type) (embedded []reflect.Type) {
	for _, t := range level {
		for i := range t.NumField() {
			field := t.Field(i)
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			inner := field.Type
			if inner.Kind() == reflect.Pointer {
				inner = inner.Elem()
			}
			if field.Anonymous && name == "" && inner.Kind() == reflect.Struct {
				embedded = append(embedded, inner)
				continue
			}
			if name == "" {
				name = field.Name
			}
			if _, hidden := fields[name]; !hidden && field.IsExported() && name != "-" {
				fields[name] = patchFieldOf(field)
			}
		}
	}
	return embedded
}

func patchFieldOf(field reflect.StructField) patchField {
	f := patchField{elem: field.Type}
	if f.elem.Kind() == reflect.Pointer {
		f.elem = f.elem.Elem()
	}
	if kind := f.elem.Kind(); kind == reflect.Slice || kind == reflect.Array {
		f.elem = f.elem.Elem()
		f.list = f.elem.Kind() != reflect.Slice && f.elem.Kind() != reflect.Array
	}
	for strategy := range strings.SplitSeq(field.Tag.Get("patchStrategy"), ",") {
		switch strategy {
		case "merge":
			f.merge = true
		case "replace":
			f.replace = true
		case "retainKeys":
			f.retainKeys = true
		}
	}
	if key := field.Tag.Get("patchMergeKey"); key != "" {
		f.mergeKey = []byte(`"` + key + `"`)
	}
	return f
}
