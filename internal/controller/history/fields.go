// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"sort"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/cache/packed"
)

const (
	maxFields      = 10  // changed fields of an event that are examined for a loop
	maxShownFields = 30  // changed fields of an event that the debug page shows
	maxPath        = 120 // length of a path

	// maxDepth limits the nested calls of compare, because each reads all that is below it. A level
	// of JSON takes up to two. A deeper change counts as one of the field that contains it.
	maxDepth = 48
)

// alwaysChanged are fields that tell nothing.
var alwaysChanged = []string{"metadata.resourceVersion", "metadata.generation"}

const managedFields = "metadata.managedFields"

// difference is a field that has changed. A value is invalid if the field is missing.
type difference struct {
	path          string // such as "spec.replicas"
	before, after reflect.Value
}

// wasSet reports whether the field had a value before the change.
func (d *difference) wasSet() bool { return d.before.IsValid() && !d.before.IsZero() }

func paths(all []difference) (paths []string) {
	for _, d := range all {
		paths = append(paths, d.path)
	}
	return paths
}

func inStatus(path string) bool { return path == "status" || strings.HasPrefix(path, "status.") }

// differences returns the fields in which two versions of an object differ,
// and the part that all differences are in.
func differences(before, after any) (fields []difference, in part) {
	// DeepEqual panics for types with unexported fields, which an API type can
	// have. Then the fields are unknown.
	defer func() { _ = recover() }()
	c := comparison{}
	c.compare("", content(before), content(after))
	// A kind without a status subresource counts changes of the status as generations.
	generation := slices.Contains(paths(c.fields), "metadata.generation")
	fields = slices.DeleteFunc(c.fields, func(d difference) bool { return slices.Contains(alwaysChanged, d.path) })
	onlyManagedFields := len(fields) == 1 && fields[0].path == managedFields
	if len(fields) == 0 || onlyManagedFields {
		return fields, anyPart
	}
	fields = slices.DeleteFunc(fields, func(d difference) bool { return d.path == managedFields })
	sort.Slice(fields, func(i, j int) bool { return fields[i].path < fields[j].path })
	if !slices.ContainsFunc(paths(fields), inStatus) {
		in = mainPart
	} else if !generation && inStatus(fields[0].path) && inStatus(fields[len(fields)-1].path) {
		in = statusPart
	}
	return fields, in
}

// clip returns a copy of the first n bytes of a text: a substring would keep all
// of it in memory.
func clip(text string, n int) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), n)], ""))
}

// abridge is like clip, but ends a text that is too long with an ellipsis.
func abridge(text string, n int) string {
	if len(text) > n {
		return clip(text, n-len("…")) + "…"
	}
	return clip(text, n)
}

// content returns what to compare of an object.
func content(obj any) reflect.Value {
	if p, ok := obj.(*packed.Object); ok {
		decoded, _, err := p.Decoded()
		if err != nil {
			return reflect.Value{}
		}
		obj = decoded
	}
	if u, ok := obj.(*unstructured.Unstructured); ok {
		obj = u.Object
	}
	return reflect.ValueOf(obj)
}

// comparison collects different fields.
type comparison struct {
	fields []difference
	depth  int
}

func (c *comparison) add(path string, before, after reflect.Value) {
	if path != "" {
		c.fields = append(c.fields, difference{abridge(path, maxPath), before, after})
	}
}

// equal reports whether two values mean the same. Most are equal, and
// reflect.DeepEqual finds that out faster.
func equal(a, b reflect.Value) bool {
	if !a.IsValid() || !b.IsValid() {
		return a.IsValid() == b.IsValid()
	}
	x, y := a.Interface(), b.Interface()
	return reflect.DeepEqual(x, y) || equality.Semantic.DeepEqual(x, y)
}

// compare finds the differences between two values that are not equal.
func (c *comparison) compare(path string, a, b reflect.Value) {
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() || path == managedFields || c.depth == maxDepth {
		c.add(path, a, b)
		return
	}
	c.depth++
	defer func() { c.depth-- }()
	path = path[:min(len(path), maxPath+1)] // or a long key would be copied for each field below it
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !a.IsNil() && !b.IsNil() {
			c.compare(path, a.Elem(), b.Elem())
			return
		}
	case reflect.Struct:
		if !reflect.PointerTo(a.Type()).Implements(reflect.TypeFor[json.Marshaler]()) {
			c.compareStructs(path, a, b)
			return
		}
	case reflect.Map:
		if a.Len() > 0 && b.Len() > 0 {
			c.compareMaps(path, a, b)
			return
		}
	case reflect.Slice:
		if i := onlyDifference(a, b); i >= 0 {
			c.compare(fmt.Sprintf("%s[%s]", path, itemName(a.Index(i), i)), a.Index(i), b.Index(i))
			return
		}
	}
	c.add(path, a, b)
}

func (c *comparison) compareStructs(path string, a, b reflect.Value) {
	for i := range a.NumField() {
		field := a.Type().Field(i)
		if !field.IsExported() || equal(a.Field(i), b.Field(i)) {
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case name == "-":
		case name == "" && field.Anonymous:
			c.compare(path, a.Field(i), b.Field(i))
		default:
			c.compare(join(path, name), a.Field(i), b.Field(i))
		}
	}
}

func (c *comparison) compareMaps(path string, a, b reflect.Value) {
	for _, key := range a.MapKeys() {
		if x, y := a.MapIndex(key), b.MapIndex(key); !equal(x, y) {
			c.compare(join(path, key.String()), x, y)
		}
	}
	for _, key := range b.MapKeys() {
		if !a.MapIndex(key).IsValid() {
			c.add(join(path, key.String()), reflect.Value{}, b.MapIndex(key))
		}
	}
}

// join adds a name to a path. Names with dots, such as those of annotations, are
// put in brackets.
func join(path, name string) string {
	switch {
	case path == "":
		return name
	case strings.ContainsAny(name, "./"):
		return path + "[" + name + "]"
	}
	return path + "." + name
}

// onlyDifference returns the index of the only item in which two lists of the
// same length differ, or -1.
func onlyDifference(a, b reflect.Value) int {
	if a.Len() != b.Len() || a.Type().Elem().Kind() == reflect.Uint8 {
		return -1
	}
	found := -1
	for i := range a.Len() {
		if equal(a.Index(i), b.Index(i)) {
			continue
		}
		if found >= 0 {
			return -1
		}
		found = i
	}
	return found
}

// itemName returns the name or type of a list item, such as "Ready" for a
// condition, or its index.
func itemName(item reflect.Value, index int) string {
	for item.Kind() == reflect.Interface || item.Kind() == reflect.Pointer {
		item = item.Elem()
	}
	for _, key := range []string{"name", "type"} {
		var value reflect.Value
		switch item.Kind() {
		case reflect.Struct:
			value = item.FieldByName(strings.ToUpper(key[:1]) + key[1:])
		case reflect.Map:
			value = item.MapIndex(reflect.ValueOf(key).Convert(item.Type().Key()))
		}
		if value.IsValid() && value.Kind() == reflect.Interface {
			value = value.Elem()
		}
		if value.IsValid() && value.Kind() == reflect.String && value.String() != "" {
			return value.String()
		}
	}
	return fmt.Sprint(index)
}
