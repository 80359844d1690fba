// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// Prefixes of the names of indexes.
const (
	fieldIndex = "field:"
	ownIndex   = "wherry:"
	labelIndex = ownIndex + "label:"
)

// maxLabelIndexes limits the memory of label indexes. Selectors for labels without an index check each object.
const maxLabelIndexes = 16

// indexFailed is the index value of objects for which the index function failed.
const indexFailed = "\x00"

// indexer is a client-go Indexer that can also find objects by labels and by several fields. If an index function fails,
// client-go panics; here, only reads that use the index fail.
type indexer struct {
	toolscache.Indexer
	gvk schema.GroupVersionKind

	mu        sync.Mutex
	functions map[string]toolscache.IndexFunc // the user's functions, by name of the index
	labels    map[string]bool                 // label keys; true if there is an index
	sizes     map[bucket]int                  // of buckets with more than fewCandidates objects

	cursors cursors
}

// newIndexer wraps the store of an informer. That of a user's informer may have indexes of fields already, or be nil.
func newIndexer(inner toolscache.Indexer, gvk schema.GroupVersionKind) *indexer {
	if apiutil.IsNil(inner) {
		inner = toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc})
	}
	x := &indexer{
		Indexer: inner, gvk: gvk, functions: map[string]toolscache.IndexFunc{}, labels: map[string]bool{},
		sizes: map[bucket]int{}, cursors: cursors{byQuery: map[string]*cursor{}},
	}
	for name, function := range inner.GetIndexers() {
		if _, isField := indexedField(name); isField {
			x.functions[name] = func(obj any) ([]string, error) {
				values, err := function(obj)
				return withoutNamespace(values), err
			}
		}
	}
	return x
}

// AddIndexers adds all indexes, or none if it fails.
func (x *indexer) AddIndexers(more toolscache.Indexers) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	safe := toolscache.Indexers{}
	for name, function := range more {
		values := func(obj any) []string {
			values, err := callIndex(function, obj)
			if err != nil {
				return []string{indexFailed}
			}
			return values
		}
		safe[name] = func(obj any) ([]string, error) { return values(obj), nil }
		if _, isField := indexedField(name); isField {
			safe[name] = withNamespace(values)
		}
	}
	if err := x.Indexer.AddIndexers(safe); err != nil {
		return err
	}
	maps.Copy(x.functions, more)
	return nil
}

// indexedField returns the name under which the user knows an index, and whether it is that of a field.
func indexedField(index string) (string, bool) {
	return strings.CutPrefix(index, fieldIndex)
}

// indexesFor returns the names of the indexes that a List by a selector needs. The selector may be nil.
func indexesFor(selector fields.Selector) (names []string) {
	if selector == nil {
		return nil
	}
	for _, t := range selector.Requirements() {
		if t.Field != metav1.ObjectNameField && t.Field != namespaceField {
			names = append(names, fieldIndex+t.Field)
		}
	}
	return names
}

// GetIndexers returns a copy, because a List may add an index at any time.
func (x *indexer) GetIndexers() toolscache.Indexers {
	x.cursors.reading.Lock()
	defer x.cursors.reading.Unlock()
	x.mu.Lock()
	defer x.mu.Unlock()
	return maps.Clone(x.Indexer.GetIndexers())
}

// callIndex calls a user's index function, and turns a panic into an error.
func callIndex(function toolscache.IndexFunc, obj any) (values []string, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the index function panicked: %v", r)
		}
	}()
	return function(obj)
}

// inNamespace returns what an index of fields or labels holds for a value in a namespace, or in all. Programs that use
// ByIndex know this format from controller-runtime.
func inNamespace(namespace, value string) string {
	return cmp.Or(namespace, "__all_namespaces") + "/" + value
}

// withoutNamespace returns the plain values, if a user's function has returned them in the format of inNamespace.
func withoutNamespace(values []string) (plain []string) {
	for _, value := range values {
		if value, ok := strings.CutPrefix(value, inNamespace(AllNamespaces, "")); ok {
			plain = append(plain, value)
		}
	}
	if plain == nil {
		return values
	}
	return plain
}

// withNamespace returns an index function with two values for each one of values: for lists in a namespace and in all.
func withNamespace(values func(any) []string) toolscache.IndexFunc {
	return func(obj any) ([]string, error) {
		namespace := ""
		if m, err := meta.Accessor(obj); err == nil {
			namespace = m.GetNamespace()
		}
		var out []string
		for _, value := range values(obj) {
			out = append(out, inNamespace(AllNamespaces, value))
			if namespace != "" {
				out = append(out, inNamespace(namespace, value))
			}
		}
		return out, nil
	}
}

// fieldFunction returns the index function for an IndexerFunc that was given to IndexField.
func fieldFunction(values client.IndexerFunc) toolscache.IndexFunc {
	return func(in any) ([]string, error) {
		obj, ok := in.(client.Object)
		if !ok {
			return nil, fmt.Errorf("%T is not a client.Object", in)
		}
		return values(obj), nil
	}
}

// function returns the name and the function of the index on a field. The function is nil if there is no such index.
func (x *indexer) function(field string) (string, toolscache.IndexFunc) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return fieldIndex + field, x.functions[fieldIndex+field]
}

// indexLabel adds an index on a label unless there is one, and reports whether there is one now.
func (x *indexer) indexLabel(key string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.labels[key] && len(x.labels) < maxLabelIndexes {
		err := x.Indexer.AddIndexers(toolscache.Indexers{labelIndex + key: withNamespace(func(obj any) []string {
			if value := labelOf(obj, key); value != "" {
				return []string{value}
			}
			return nil
		})})
		x.labels[key] = err == nil
	}
	return x.labels[key]
}

// find returns the objects that a query selects, in no particular order. All are as they were at one moment. If the query
// has a limit, it may leave out those after the first one beyond it.
func (x *indexer) find(q *query) ([]item, error) {
	if q.after != "" && q.limit > 0 {
		if found, ok := x.nextPage(q); ok {
			return found, nil
		}
	}
	candidates, rest, err := x.candidates(q)
	if err != nil {
		return nil, err
	}
	return x.filter(candidates, rest)
}

// filter returns those objects that a query selects.
func (x *indexer) filter(objects []any, q *query) ([]item, error) {
	found := make([]item, 0, len(objects))
	for _, obj := range objects {
		m, err := meta.Accessor(obj)
		if err != nil {
			return nil, err
		}
		key := keyOf(obj)
		if !q.selects(key, m) || q.skipUnreadable && hides(obj, q.form) {
			continue
		}
		if selected, err := x.matchesFields(obj, key, q); err != nil {
			return nil, err
		} else if selected {
			found = append(found, item{key: key, object: obj})
		}
	}
	return found, nil
}

// matchesFields reports whether an object matches the query's field selector.
func (x *indexer) matchesFields(obj any, key string, q *query) (bool, error) {
	for _, t := range q.fields {
		var values []string
		switch _, function := x.function(t.field); {
		case function != nil:
			var err error
			if values, err = callIndex(function, obj); err != nil {
				return false, fmt.Errorf("the index on field %q of %s fails for %s: %w", t.field, x.gvk, key, err)
			}
		default: // the name or the namespace
			namespace, name, _ := toolscache.SplitMetaNamespaceKey(key)
			values = []string{map[string]string{metav1.ObjectNameField: name, namespaceField: namespace}[t.field]}
		}
		if slices.Contains(values, t.value) == t.not {
			return false, nil
		}
	}
	return true, nil
}
