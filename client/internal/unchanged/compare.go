// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"github.com/wherry-dev/wherry/internal/rawjson"
)

// object is a decoded JSON object.
type object = map[string]any

// A comparison checks whether an apply is already in effect. It walks three trees together: the
// field sets in managedFields, the body of the apply (want), and the cached object (have).
//
// It uses structured-merge-diff only to read values, because anything more would need the kind's
// schema. It converts as little as possible, because an operator compares every child object after
// a restart.
type comparison struct {
	allocator        value.Allocator
	defaultsFieldRef bool // whether a fieldRef without an apiVersion counts as having "v1"
}

// owners holds the field sets from managedFields at one path in an object.
//
// A field set is a JSON object whose keys are path elements: f:name for a field, k:{...} for the
// list item with those keys, v:value for the list item with that value, and "." for the enclosing
// value itself.
type owners struct {
	ours   rawjson.Object   // the set of the applying manager; nil if it owns nothing here
	others []rawjson.Object // the sets of the other managers that own something below this path
}

// at descends by one path element, such as f:spec.
func (o owners) at(element []byte) (child owners) {
	child.ours = objectOf(o.ours.Get(element))
	for _, fields := range o.others {
		if subset := objectOf(fields.Get(element)); len(subset) > 0 {
			child.others = append(child.others, subset)
		}
	}
	return child
}

// atField descends into the named field.
func (o owners) atField(name string) owners {
	var buf [64]byte // avoids allocating the path element
	element := append(buf[:0], "f:"...)
	element = append(element, name...)
	return o.at(element)
}

// ownsNothing reports whether this path is missing from the applying manager's field set.
func (o owners) ownsNothing() bool { return o.ours == nil }

// ownsAsLeaf reports whether the applying manager's field set has this path, but nothing below it.
func (o owners) ownsAsLeaf() bool { return o.ours != nil && len(o.ours) == 0 }

// othersOwnParts reports whether another manager owns something below this path.
func (o owners) othersOwnParts() bool { return len(o.others) > 0 }

// count returns how many fields or list items the applying manager owns at this path.
func (o owners) count() int {
	if o.ours.Get([]byte(".")) != nil {
		return len(o.ours) - 1
	}
	return len(o.ours)
}

// objectOf returns the members of the JSON object in text, or nil if text is not an object.
func objectOf(text []byte) rawjson.Object {
	object, _ := rawjson.ObjectOf(text)
	return object
}

func (c comparison) isEqual(want any, have value.Value) bool {
	if text, isText := want.(string); isText { // the usual case allocates nothing
		return have.IsString() && have.AsString() == text
	}
	return value.EqualsUsing(c.allocator, value.NewValueInterface(want), have)
}

// hasField reports whether have is a map with the named field, and the field's value passes test.
func (c comparison) hasField(have value.Value, name string, test func(value.Value) bool) bool {
	if !have.IsMap() {
		return false
	}

	fields := have.AsMapUsing(c.allocator)
	defer c.allocator.Free(fields)
	actual, found := fields.GetUsing(c.allocator, name)
	defer c.allocator.Free(actual)
	return found && test(actual)
}

func (c comparison) hasEqual(have value.Value, name string, want any) bool {
	return c.hasField(have, name, func(actual value.Value) bool { return c.isEqual(want, actual) })
}

// dropEqual deletes each of the named fields from want if it has the same value in have.
func (c comparison) dropEqual(want object, have value.Value, names ...string) {
	maps.DeleteFunc(want, func(name string, wantValue any) bool {
		return slices.Contains(names, name) && c.hasEqual(have, name, wantValue)
	})
}

// same reports whether applying want at the path of o would change neither the value have nor its
// owners.
func (c comparison) same(o owners, want any, have value.Value) bool {
	if o.ownsNothing() {
		return false
	}
	if o.ownsAsLeaf() {
		// A leaf is normally an atomic value that the manager owns as a whole. If others own parts of it,
		// though, it is not atomic: the manager last applied an empty value, and this apply would make it
		// a co-owner of those parts.
		return !o.othersOwnParts() && c.isEqual(want, have)
	}

	if fields, ok := want.(object); ok {
		return c.sameFields(o, fields, have)
	}
	items, ok := want.([]any)
	return ok && have.IsList() && c.sameItems(o, items, have.AsList())
}

// sameFields is like same for a map. The manager must own exactly the fields in want.
func (c comparison) sameFields(o owners, want object, have value.Value) bool {
	for name, wantValue := range want {
		if c.defaultsFieldRef && name == "fieldRef" {
			wantValue = withDefaultAPIVersion(wantValue)
		}

		fieldOwners := o.atField(name)
		isSame := func(actual value.Value) bool { return c.same(fieldOwners, wantValue, actual) }
		if !c.hasField(have, name, isSame) {
			return false
		}
	}
	return len(want) == o.count()
}

// withDefaultAPIVersion adds the default apiVersion "v1" to a fieldRef that has only a fieldPath,
// as the server does. A fieldRef with any other number of fields is returned unchanged.
func withDefaultAPIVersion(fieldRef any) any {
	fields, _ := fieldRef.(object)
	if len(fields) != 1 {
		return fieldRef
	}
	return object{"apiVersion": "v1", "fieldPath": fields["fieldPath"]}
}

// maxItems limits the length of the lists that are compared, because comparing is quadratic.
const maxItems = 256

// An item is an entry of a list in the cached object.
type item struct {
	value   value.Value
	element []byte // its path element; nil if the applying manager does not own the item
}

// sameItems is like same for a list. It also compares the order of the manager's items, because an
// apply would restore that order.
func (c comparison) sameItems(o owners, want []any, have value.List) bool {
	if len(want) != o.count() || have.Length() > maxItems {
		return false
	}

	// Each item that the manager owns must match exactly one stored item.
	items := make([]item, have.Length())
	for i := range items {
		items[i].value = have.At(i)
	}
	for _, element := range o.ours {
		if string(element.Name) == "." {
			continue
		}
		matches := c.itemMatcher(element.Name)
		i := slices.IndexFunc(items, matches)
		if i < 0 || slices.ContainsFunc(items[i+1:], matches) {
			return false
		}
		items[i].element = element.Name
	}

	// Compare the manager's items with want in order, skipping the items of other managers.
	for _, stored := range items {
		if stored.element == nil {
			continue
		}
		if !c.same(o.at(stored.element), want[0], stored.value) {
			return false
		}
		want = want[1:]
	}
	return len(want) == 0
}

// itemMatcher returns a predicate for the list item that a path element identifies, either by its
// keys, as in k:{"name":"web"}, or by its value, as in v:"web".
func (c comparison) itemMatcher(element []byte) func(item) bool {
	prefix, identity, _ := bytes.Cut(element, []byte(":"))
	if !json.Valid(identity) {
		return func(item) bool { return false }
	}

	if string(prefix) == "v" {
		want := decode(identity)
		return func(stored item) bool { return c.isEqual(want, stored.value) }
	}

	var keys []key
	for _, member := range objectOf(identity) {
		keys = append(keys, key{string(member.Name), decode(member.Value)})
	}
	return func(stored item) bool {
		lacks := func(k key) bool { return !c.hasEqual(stored.value, k.name, k.value) }
		return len(keys) > 0 && !slices.ContainsFunc(keys, lacks)
	}
}

// A key is one of the fields that identify a list item.
type key struct {
	name  string
	value any
}

// decode decodes text, which must be valid JSON.
func decode(text []byte) any {
	if text[0] == '"' && text[len(text)-1] == '"' && bytes.IndexByte(text, '\\') < 0 {
		return string(text[1 : len(text)-1]) // most keys need no decoder
	}
	var decoded any
	_ = utiljson.Unmarshal(text, &decoded) // the caller has validated text
	return decoded
}
