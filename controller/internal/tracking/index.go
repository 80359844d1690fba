// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"container/list"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
)

const namespaceField = "metadata.namespace"

// property is something that an object has. A note is filed under one that all objects of its read have, so that an event need
// not look at the other notes. Without a key, it stands for every object in the namespace.
type property struct {
	namespace  string // empty for all
	of         part
	key, value string
}

// part says what the key of a property names.
type part uint8

const (
	wholeNamespace part = iota
	objectName
	labelKey
	labelValue
	indexValue
)

// selector is that of a List. A nil one selects all objects.
type selector struct {
	labels labels.Selector // may be nil
	fields fields.Requirements
	live   bool // the API server applies it, so the cache's indexes say nothing about it
}

// note says that a reader depends on the objects that have a property and match a selector.
type note[reader any] struct {
	reader   reader
	selector *selector
	index    *index[reader]
	under    property
	place    *list.Element
}

// index has the notes on one kind. The zero value is empty. It is not safe for concurrent use.
type index[reader any] struct {
	notes  map[property]*list.List
	fields map[string]int // how many notes are filed under the values of each index
}

// addGet notes a Get.
func (x *index[reader]) addGet(r reader, namespace, name string) *note[reader] {
	return x.add(r, nil, property{namespace: namespace, of: objectName, value: name})
}

// addList notes a List. Of its requirements it uses the one with the fewest notes, because a selector often has both a label
// that all keys ask for and one that tells them apart.
func (x *index[reader]) addList(r reader, namespace string, s *selector) (notes []*note[reader]) {
	best, fewest := []property{{namespace: namespace}}, -1
	for _, oneOf := range s.required(namespace) {
		n := 0
		for _, p := range oneOf {
			if filed := x.notes[p]; filed != nil {
				n += filed.Len()
			}
		}
		if fewest < 0 || n < fewest {
			best, fewest = oneOf, n
		}
	}
	for _, p := range best {
		notes = append(notes, x.add(r, s, p))
	}
	return notes
}

// required returns sets of properties. A selected object has one property of each set.
func (s *selector) required(namespace string) (all [][]property) {
	for _, r := range s.fields {
		switch {
		case r.Operator == selection.NotEquals:
		case r.Field == metav1.ObjectNameField && s.live:
			all = append(all, []property{{namespace: namespace, of: objectName, value: r.Value}})
		case r.Field == namespaceField && s.live && namespace == "":
			all = append(all, []property{{namespace: r.Value}})
		case !s.live:
			all = append(all, []property{{namespace, indexValue, r.Field, r.Value}})
		}
	}

	var requirements labels.Requirements
	if s.labels != nil {
		requirements, _ = s.labels.Requirements()
	}
	for _, r := range requirements {
		switch r.Operator() {
		case selection.Equals, selection.DoubleEquals, selection.In:
			var oneOf []property
			for _, value := range r.ValuesUnsorted() {
				oneOf = append(oneOf, property{namespace, labelValue, r.Key(), value})
			}
			all = append(all, oneOf)
		case selection.Exists:
			all = append(all, []property{{namespace: namespace, of: labelKey, key: r.Key()}})
		}
	}
	return all
}

func (x *index[reader]) add(r reader, s *selector, p property) *note[reader] {
	if x.fields == nil {
		x.notes, x.fields = map[property]*list.List{}, map[string]int{}
	}
	if x.notes[p] == nil {
		x.notes[p] = list.New()
	}
	if p.of == indexValue {
		x.fields[p.key]++
	}
	n := &note[reader]{reader: r, selector: s, index: x, under: p}
	n.place = x.notes[p].PushBack(n)
	return n
}

func (n *note[reader]) remove() {
	x, p := n.index, n.under
	if x.notes[p].Remove(n.place); x.notes[p].Len() == 0 {
		delete(x.notes, p)
	}
	if p.of == indexValue {
		if x.fields[p.key]--; x.fields[p.key] == 0 {
			delete(x.fields, p.key)
		}
	}
}

// readersOf returns the readers that depend on an object. One may occur several times.
func (x *index[reader]) readersOf(obj *changed) (readers []reader) {
	x.eachProperty(obj, func(p property) {
		filed := x.notes[p]
		if filed == nil {
			return
		}
		for e := filed.Front(); e != nil; e = e.Next() {
			if n := e.Value.(*note[reader]); n.selector.maySelect(obj) {
				readers = append(readers, n.reader)
			}
		}
	})
	return readers
}

func (x *index[reader]) allReaders() (readers []reader) {
	for _, filed := range x.notes {
		for e := filed.Front(); e != nil; e = e.Next() {
			readers = append(readers, e.Value.(*note[reader]).reader)
		}
	}
	return readers
}

// eachProperty calls do with the properties under which notes on an object can be filed.
func (x *index[reader]) eachProperty(obj *changed, do func(property)) {
	namespace := obj.GetNamespace()
	inAllAndOwn := func(p property) {
		do(p)
		if namespace != "" {
			p.namespace = namespace
			do(p)
		}
	}
	inAllAndOwn(property{})
	inAllAndOwn(property{of: objectName, value: obj.GetName()})
	for key, value := range obj.labels {
		inAllAndOwn(property{of: labelKey, key: key})
		inAllAndOwn(property{of: labelValue, key: key, value: value})
	}
	for field := range x.fields {
		values, known := obj.valuesOf(field)
		if !known {
			values = x.notedValues(field)
		}
		for _, value := range values {
			inAllAndOwn(property{of: indexValue, key: field, value: value})
		}
	}
}

// notedValues returns all values that an index was asked for. An object for which its function fails may have any.
func (x *index[reader]) notedValues(field string) (values []string) {
	for p := range x.notes {
		if p.of == indexValue && p.key == field {
			values = append(values, p.value)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// maySelect is false only if an object is certainly not selected.
func (s *selector) maySelect(obj *changed) bool {
	if s == nil {
		return true
	}
	if s.labels != nil && !s.labels.Matches(obj.labels) {
		return false
	}
	return !slices.ContainsFunc(s.fields, func(r fields.Requirement) bool {
		values, known := obj.valuesOf(r.Field)
		return known && slices.Contains(values, r.Value) == (r.Operator == selection.NotEquals)
	})
}

// changed is the object of an event, in its old or new state. It calls each index function at most once.
type changed struct {
	metav1.Object
	labels      labels.Set
	indexValues func(obj metav1.Object, field string) ([]string, bool)
	asked       map[string]fieldValues
}

type fieldValues struct {
	values []string
	known  bool
}

// valuesOf returns the values of a field. As in the cache, an index comes before the two fields that need none.
func (c *changed) valuesOf(field string) (values []string, known bool) {
	if v, ok := c.asked[field]; ok {
		return v.values, v.known
	}
	switch values, known = c.indexValues(c.Object, field); {
	case known:
	case field == metav1.ObjectNameField:
		values, known = []string{c.GetName()}, true
	case field == namespaceField:
		values, known = []string{c.GetNamespace()}, true
	}
	if c.asked == nil {
		c.asked = map[string]fieldValues{}
	}
	c.asked[field] = fieldValues{values, known}
	return values, known
}
