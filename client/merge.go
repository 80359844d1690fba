// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"

	"github.com/wherry-dev/wherry/internal/rawjson"
)

// mergeDiff returns the JSON merge patch (RFC 7396) that changes the document before to after.
//
// It compares the JSON text: equal text is skipped, and changed values are copied as they are written. So large
// integers are not rounded to float64, and a small change in a large object is cheap. Values that are equal but
// formatted differently, which can happen in a runtime.RawExtension, only make the patch longer. A merge patch
// cannot set a field to null: null in after means that the field is absent.
func mergeDiff(before, after []byte, _ Object) ([]byte, error) {
	before, after = bytes.TrimSpace(before), bytes.TrimSpace(after)
	if !isObject(before) || !isObject(after) {
		return nil, errors.New("create merge patch: the objects are not encoded as JSON objects")
	}
	patch, err := appendFields(append(make([]byte, 0, patchCapacity), '{'), before, after, appendMergeField)
	if err != nil {
		return nil, err
	}
	return append(patch, '}'), nil
}

// sortKeys sorts the keys of all objects in a patch, because tests compare its bytes. Numbers stay as they are written.
func sortKeys(patch []byte) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(patch))
	decoder.UseNumber()
	var document map[string]any
	if err := decoder.Decode(&document); err != nil {
		return nil, err
	}
	return json.Marshal(document)
}

// patchCapacity is the initial capacity of a patch. Most patches fit.
const patchCapacity = 512

var (
	errSyntax = rawjson.ErrSyntax
	jsonNull  = []byte("null")
)

func isObject(value []byte) bool { return len(value) > 1 && value[0] == '{' }

// A fieldDiff appends the patch of one changed field, which may be empty. before is nil if the field is new;
// after is never nil. On an error, only the bytes that patch held before are valid.
type fieldDiff func(patch, key, before, after []byte) ([]byte, error)

// appendFields appends the differences between two objects to patch, whose last JSON object is still open.
func appendFields(patch, before, after []byte, differs fieldDiff) ([]byte, error) {
	old, err := parseMembers(before)
	if err != nil {
		return patch, err
	}
	wanted, err := parseMembers(after)
	if err != nil {
		return patch, err
	}
	for i, field := range old.list {
		if !bytes.Equal(field.value, jsonNull) && wanted.find(field.key, i) == nil {
			patch = append(appendKey(patch, field.key), jsonNull...)
		}
	}
	for i, field := range wanted.list {
		previous := old.find(field.key, i)
		if bytes.Equal(previous, field.value) || previous == nil && bytes.Equal(field.value, jsonNull) {
			continue
		}
		if patch, err = differs(patch, field.key, previous, field.value); err != nil {
			return patch, err
		}
	}
	return patch, nil
}

// appendMergeField is the fieldDiff of merge patches.
func appendMergeField(patch, key, before, after []byte) ([]byte, error) {
	if isObject(before) && isObject(after) {
		return appendObject(patch, key, before, after, appendMergeField)
	}
	return append(appendKey(patch, key), after...), nil
}

// appendObject appends the patch of a field that is an object both before and after. It appends nothing if
// there are no differences.
func appendObject(patch, key, before, after []byte, differs fieldDiff) ([]byte, error) {
	end := len(patch)
	patch = append(appendKey(patch, key), '{')
	inner := len(patch)
	patch, err := appendFields(patch, before, after, differs)
	if err != nil || len(patch) == inner {
		return patch[:end], err
	}
	return append(patch, '}'), nil
}

// appendKey starts a field of the open JSON object.
func appendKey(patch, key []byte) []byte {
	return append(append(appendComma(patch), key...), ':')
}

// appendComma appends a comma unless the open JSON object or list is empty.
func appendComma(patch []byte) []byte {
	if last := patch[len(patch)-1]; last != '{' && last != '[' {
		return append(patch, ',')
	}
	return patch
}

// A member is a field of a JSON object. The key includes its quotes.
type member struct{ key, value []byte }

// members are the fields of a JSON object, in order.
type members struct {
	list []member
	// index maps keys to positions in list. It is nil for objects with at most maxScanned fields.
	index map[string]int
}

// maxScanned is the largest object whose fields are searched without an index.
const maxScanned = 32

// find returns the value of a key, or nil. hint is the position to try first: two objects of the same type
// usually have their fields at the same positions.
func (m *members) find(key []byte, hint int) []byte {
	if hint < len(m.list) && bytes.Equal(m.list[hint].key, key) {
		return m.list[hint].value
	}
	if i := m.position(key); i >= 0 {
		return m.list[i].value
	}
	return nil
}

func (m *members) position(key []byte) int {
	if m.index != nil {
		if i, ok := m.index[string(key)]; ok {
			return i
		}
		return -1
	}
	return slices.IndexFunc(m.list, func(f member) bool { return bytes.Equal(f.key, key) })
}

// sorted returns the fields in the order of their keys.
func (m *members) sorted() []member {
	return slices.SortedFunc(slices.Values(m.list), func(a, b member) int { return bytes.Compare(a.key, b.key) })
}

// add adds a field. If the key already exists, the new value replaces the old one.
func (m *members) add(key, value []byte) {
	if i := m.position(key); i >= 0 {
		m.list[i].value = value
		return
	}
	m.list = append(m.list, member{key, value})
	switch n := len(m.list); {
	case m.index != nil:
		m.index[string(key)] = n - 1
	case n > maxScanned:
		m.index = make(map[string]int, 2*n)
		for i, f := range m.list {
			m.index[string(f.key)] = i
		}
	}
}

// parseMembers splits a JSON object into its fields.
func parseMembers(object []byte) (*members, error) {
	found := &members{list: make([]member, 0, 8)}
	rest := skipSpace(object[1:])
	if len(rest) > 0 && rest[0] == '}' {
		return found, nil
	}
	for {
		key, after, err := rawjson.SplitValue(rest)
		if err != nil || len(key) < 2 || key[0] != '"' {
			return nil, errSyntax
		}
		if key, err = normalizeKey(key); err != nil {
			return nil, err
		}
		if after = skipSpace(after); len(after) == 0 || after[0] != ':' {
			return nil, errSyntax
		}
		value, after, err := rawjson.SplitValue(skipSpace(after[1:]))
		if err != nil {
			return nil, err
		}
		found.add(key, value)
		after = skipSpace(after)
		switch {
		case len(after) > 0 && after[0] == ',':
			rest = skipSpace(after[1:])
		case len(after) > 0 && after[0] == '}':
			return found, nil
		default:
			return nil, errSyntax
		}
	}
}

// normalizeKey rewrites a key that contains escapes, so that equal keys are equal as text.
func normalizeKey(key []byte) ([]byte, error) {
	if bytes.IndexByte(key, '\\') < 0 {
		return key, nil
	}
	var text string
	if err := json.Unmarshal(key, &text); err != nil {
		return nil, errSyntax
	}
	return json.Marshal(text)
}

func skipSpace(text []byte) []byte {
	for len(text) > 0 && (text[0] == ' ' || text[0] == '\n' || text[0] == '\t' || text[0] == '\r') {
		text = text[1:]
	}
	return text
}
