// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/invent"
)

// loopbackAddress matches an address such as "http://127.0.0.1:41873". In a spec, that usually
// points to a fake of an external service that the test has started.
var loopbackAddress = regexp.MustCompile(`\b127\.\d+\.\d+\.\d+|localhost|::1\b`)

// A node is a position in a spec: the spec itself, a struct field, or an item of a list or map. It
// brings together what is needed to vary that position: its schema in the CRD, its Go type, and its
// value in the sample, the object that the test supplied.
type node struct {
	parent *node  // nil for the spec itself
	key    string // the field's name or the item's key in the parent; empty in a list
	path   string // such as "spec.ports.name", without list indexes and map keys

	schema schema
	goType reflect.Type
	value  any // nil if the sample has none

	// required is true if the CRD requires the field.
	required bool
	// foreign is true if another project declares the field, as with the fields of a PodSpec.
	foreign bool
	// invented is true if the sample lacks an enclosing struct or list, so that one had to be made up
	// to reach this node.
	invented bool
}

// specWith returns a copy of the whole spec with n set to value, or removed if value is nil. A node
// in a list is always its first item.
func (n node) specWith(value any) any {
	if n.parent == nil {
		return value
	}

	if items, isList := n.parent.value.([]any); isList {
		changed := slices.Clone(items)
		changed[0] = value
		return n.parent.specWith(changed)
	}
	return n.parent.specWith(withEntry(n.parent.entries(), n.key, value))
}

// valueIn returns the value at n's position in another spec, or nil.
func (n node) valueIn(spec any) any {
	if n.parent == nil {
		return spec
	}

	container := n.parent.valueIn(spec)
	if items, isList := container.([]any); isList && len(items) > 0 {
		return items[0]
	}
	entries, _ := container.(map[string]any)
	return entries[n.key]
}

// entries returns the value of a struct or a map, or nil for anything else.
func (n node) entries() map[string]any {
	entries, _ := n.value.(map[string]any)
	return entries
}

// items returns the value of a list, or nil for anything else.
func (n node) items() []any {
	items, _ := n.value.([]any)
	return items
}

// fieldNames returns the names of a struct's fields in alphabetical order, or nil for anything
// else.
func (n node) fieldNames() []string {
	return slices.Sorted(maps.Keys(n.schema.Properties))
}

// field returns the node for the named field of the struct n. project is the import path prefix of
// the operator's own packages, which determines whether the field is foreign.
func (n node) field(name, project string) node {
	goType, declaredIn := goField(n.goType, name)
	return node{
		parent:   &n,
		key:      name,
		path:     n.path + "." + name,
		schema:   n.schema.Properties[name],
		goType:   goType,
		value:    n.entries()[name],
		required: slices.Contains(n.schema.Required, name),
		foreign:  !strings.HasPrefix(declaredIn+"/", project),
		invented: n.invented,
	}
}

// hasItems reports whether n is a list or a map.
func (n node) hasItems() bool {
	return itemSchema(&n.schema) != nil
}

// newItem returns an item for the list or map n, without a value.
func (n node) newItem() node {
	return node{parent: &n, path: n.path, schema: *itemSchema(&n.schema), goType: goItem(n.goType), invented: n.invented}
}

// firstItem returns the first item of the list or map n. Its value is nil if there is none.
func (n node) firstItem() node {
	first := n.newItem()
	if items := n.items(); len(items) > 0 {
		first.value = items[0]
	}
	if entries := n.entries(); len(entries) > 0 {
		keys := slices.Sorted(maps.Keys(entries))
		first.key = keys[0]
		first.value = entries[first.key]
	}
	return first
}

// defaultValue returns what the API server stores if the field is left out, or nil.
func (n node) defaultValue() any {
	return invent.Decode(n.schema.Default)
}

// pointsToFake reports whether the field n holds a loopback address, or is a port next to one. If a
// variant omitted such a field, the operator might fall back to the real service.
func (n node) pointsToFake() bool {
	if n.key == "port" || strings.HasSuffix(n.key, "Port") {
		return loopbackAddress.MatchString(toJSON(n.parent.value))
	}
	return loopbackAddress.MatchString(toJSON(n.value))
}

// itemSchema returns the schema of the items of a list or a map, or nil for anything else.
func itemSchema(s *schema) *schema {
	switch {
	case s.Items != nil:
		return s.Items.Schema
	case s.AdditionalProperties != nil:
		return s.AdditionalProperties.Schema
	default:
		return nil
	}
}

// matchesAnywhere reports whether matches is true for s, or for a field or an item at any depth.
func matchesAnywhere(s *schema, matches func(*schema) bool) bool {
	if matches(s) {
		return true
	}
	if item := itemSchema(s); item != nil {
		return matchesAnywhere(item, matches)
	}

	for _, field := range s.Properties {
		if matchesAnywhere(&field, matches) {
			return true
		}
	}
	return false
}

// hasField reports whether s has a field with a path such as "spec.ports.name".
func hasField(s *schema, path string) bool {
	if item := itemSchema(s); item != nil {
		return hasField(item, path)
	}

	name, rest, isNested := strings.Cut(path, ".")
	field, exists := s.Properties[name]
	if !exists {
		return false
	}
	return !isNested || hasField(&field, rest)
}
