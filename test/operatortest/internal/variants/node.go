// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// A node is a place in the spec.
type node struct {
	path   string // without list indexes and map keys
	schema schema
	goType reflect.Type
	value  any
	put    func(any) any // returns the whole spec with another value here, or with none for nil

	required bool
	foreign  bool // another project declares the field, as in an embedded PodSpec
	invented bool // the sample lacks an enclosing value
	pinned   bool // the value, or a part of it, must not change
}

// loopback matches the address of a fake. Without it, the operator might call the real service.
var loopback = regexp.MustCompile(`\b127\.\d+\.\d+\.\d+|localhost|::1\b`)

// field returns a field of the struct n.
func (g *generator) field(n node, name string) node {
	fields, _ := n.value.(map[string]any)
	f := node{
		path:     strings.TrimPrefix(n.path+"."+name, "."),
		schema:   n.schema.Properties[name],
		goType:   reflect.TypeFor[any](),
		value:    fields[name],
		put:      func(value any) any { return n.put(with(fields, name, value)) },
		required: slices.Contains(n.schema.Required, name),
		foreign:  true,
		invented: n.invented,
	}

	isPort := name == "port" || strings.HasSuffix(name, "Port")
	leadsToFake := loopback.MatchString(text(f.value)) || isPort && loopback.MatchString(text(fields))
	holdsException := slices.ContainsFunc(g.except, func(path string) bool { return strings.HasPrefix(path+".", f.path+".") })
	f.pinned = leadsToFake || holdsException

	if owner := indirect(n.goType); owner.Kind() == reflect.Struct {
		for _, field := range reflect.VisibleFields(owner) {
			if tag, _, _ := strings.Cut(field.Tag.Get("json"), ","); tag == name {
				declarer := indirect(owner.FieldByIndex(field.Index[:len(field.Index)-1]).Type)
				f.goType, f.foreign = field.Type, !strings.HasPrefix(declarer.PkgPath()+"/", g.project)
			}
		}
	}
	return f
}

// projectOf returns the prefix of all import paths in the project that declares the kind t.
func projectOf(t reflect.Type) string {
	path := t.PkgPath() + "/"
	if i := strings.LastIndex(path, "/api/"); i >= 0 {
		return path[:i+1]
	}
	return path
}

// newItem returns an item for the list or map n, without a value.
func (n node) newItem() node {
	n.schema, n.value = *itemSchema(&n.schema), nil
	if t := indirect(n.goType); t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		n.goType = t.Elem()
	}
	return n
}

// firstItem returns false unless n is a list or a map with items.
func (n node) firstItem() (node, bool) {
	if itemSchema(&n.schema) == nil {
		return node{}, false
	}

	first := n.newItem()
	if items, _ := n.value.([]any); len(items) > 0 {
		first.value, first.put = items[0], func(value any) any { return n.put(append([]any{value}, items[1:]...)) }
	}
	if entries, _ := n.value.(map[string]any); len(entries) > 0 {
		key := slices.Sorted(maps.Keys(entries))[0]
		first.value, first.put = entries[key], func(value any) any { return n.put(with(entries, key, value)) }
	}
	return first, first.value != nil
}

// defaultValue returns what the API server stores if the field is left out, or nil.
func (n node) defaultValue() any { return decode(n.schema.Default) }

// itemSchema returns nil unless s describes a list or a map.
func itemSchema(s *schema) *schema {
	switch {
	case s.Items != nil:
		return s.Items.Schema
	case s.AdditionalProperties != nil:
		return s.AdditionalProperties.Schema
	}
	return nil
}

func hasField(s *schema, path string) bool {
	if item := itemSchema(s); item != nil {
		return hasField(item, path)
	}
	name, below, isNested := strings.Cut(path, ".")
	field, ok := s.Properties[name]
	return ok && (!isNested || hasField(&field, below))
}

// with returns a copy of entries that has value under key, or lacks key if value is nil.
func with(entries map[string]any, key string, value any) map[string]any {
	changed := map[string]any{}
	maps.Copy(changed, entries)
	changed[key] = value
	if value == nil {
		delete(changed, key)
	}
	return changed
}

func indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
