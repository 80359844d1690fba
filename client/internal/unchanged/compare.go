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

// comparison walks three documents together: the sets of fields in managedFields, what an apply
// wants, and what the object has. structured-merge-diff only reads the values, because it would
// need the kind's schema to do more. Almost nothing is converted: a restart compares every child.
type comparison struct {
	allocator        value.Allocator
	defaultsFieldRef bool
}

// owners are the field sets at one place of an object.
type owners struct {
	ours   rawjson.Object   // of the apply's manager; nil if it owns nothing there
	others []rawjson.Object // of the other managers that own something below
}

// at returns the owners of an element, such as f:spec.
func (o owners) at(element []byte) (below owners) {
	below.ours = objectOf(o.ours.Get(element))
	for _, fields := range o.others {
		if parts := objectOf(fields.Get(element)); len(parts) > 0 {
			below.others = append(below.others, parts)
		}
	}
	return below
}

// count returns the number of our elements, without the one that stands for the value itself.
func (o owners) count() int {
	if o.ours.Get([]byte(".")) != nil {
		return len(o.ours) - 1
	}
	return len(o.ours)
}

// objectOf returns nil for anything but an object.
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

// hasField reports whether the JSON of have has a field, and its value passes a test.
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

// dropEqual removes those of the named members of want that have has too.
func (c comparison) dropEqual(want object, have value.Value, names ...string) {
	maps.DeleteFunc(want, func(name string, wanted any) bool {
		return slices.Contains(names, name) && c.hasEqual(have, name, wanted)
	})
}

// same compares the values at one place.
func (c comparison) same(o owners, want any, have value.Value) bool {
	if len(o.ours) == 0 {
		// If others own parts of the value, it is not atomic: the manager has applied an empty one, and would now share them.
		return o.ours != nil && o.others == nil && c.isEqual(want, have)
	}
	if fields, ok := want.(object); ok {
		return c.sameFields(o, fields, have)
	}
	items, ok := want.([]any)
	return ok && have.IsList() && c.sameItems(o, items, have.AsList())
}

func (c comparison) sameFields(o owners, want object, have value.Value) bool {
	var room [64]byte
	for name, wanted := range want {
		if ref, _ := wanted.(object); c.defaultsFieldRef && name == "fieldRef" && len(ref) == 1 {
			wanted = object{"apiVersion": "v1", "fieldPath": ref["fieldPath"]}
		}
		below := o.at(append(append(room[:0], "f:"...), name...))
		if !c.hasField(have, name, func(actual value.Value) bool { return c.same(below, wanted, actual) }) {
			return false
		}
	}
	return len(want) == o.count()
}

// maxItems limits the lists that are compared, because that takes quadratic time.
const maxItems = 256

// item is a stored item of a list.
type item struct {
	value   value.Value
	element []byte // its name in our field set, or nil
}

// sameItems also compares the order of the manager's items, which an apply restores.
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
		at := slices.IndexFunc(items, matches)
		if at < 0 || slices.ContainsFunc(items[at+1:], matches) {
			return false
		}
		items[at].element = element.Name
	}

	// Items of other managers may stand between ours.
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

// itemMatcher returns a test for the item that an element names: by its keys, such as k:{"name":"web"}, or by its value.
func (c comparison) itemMatcher(element []byte) func(item) bool {
	by, identity, _ := bytes.Cut(element, []byte(":"))
	if !json.Valid(identity) {
		return func(item) bool { return false }
	}
	if string(by) == "v" {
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

// key is a field that identifies an item.
type key struct {
	name  string
	value any
}

// decode returns the value of valid JSON.
func decode(text []byte) any {
	if text[0] == '"' && text[len(text)-1] == '"' && bytes.IndexByte(text, '\\') < 0 {
		return string(text[1 : len(text)-1]) // most keys need no decoder
	}
	var decoded any
	_ = utiljson.Unmarshal(text, &decoded) // it is valid
	return decoded
}
