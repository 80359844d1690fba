// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"fmt"
	"maps"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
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

// AddIndexers adds all indexes, or none if it fails. Their functions get decoded objects. If one fails, client-go would panic;
// here, only reads that use the index fail.
func (s *Store) AddIndexers(more toolscache.Indexers) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	functions, safe := toolscache.Indexers{}, toolscache.Indexers{}
	for name, usersFunction := range more {
		function := s.ofStored(name, usersFunction)
		functions[name] = function
		limit := rate.Sometimes{First: 20, Interval: time.Second} // it may fail for every object
		values := func(obj any) []string {
			values, err := callIndex(function, obj)
			if err != nil {
				if _, logged := obj.(*Unreadable); !logged {
					limit.Do(func() { s.logIndexFailure(name, obj, err) })
				}
				return []string{indexFailed}
			}
			return values
		}
		safe[name] = func(obj any) ([]string, error) { return values(obj), nil }
		if strings.HasPrefix(name, fieldIndex) {
			safe[name] = withNamespace(values)
		}
	}

	if err := s.inner.AddIndexers(safe); err != nil {
		return err
	}
	maps.Copy(s.functions, functions)
	return nil
}

// ofStored adapts a user's index function to stored objects. For a field, it returns the plain values.
func (s *Store) ofStored(name string, function toolscache.IndexFunc) toolscache.IndexFunc {
	return func(stored any) ([]string, error) {
		obj, err := s.decode(stored)
		if err != nil {
			return nil, err
		}
		values, err := function(obj)
		if strings.HasPrefix(name, fieldIndex) {
			values = withoutNamespace(values)
		}
		return values, err
	}
}

// FieldOf returns the name under which the user knows an index.
func FieldOf(index string) string { return strings.TrimPrefix(index, fieldIndex) }

// IndexesFor returns the names of the indexes that a List by a selector needs. The selector may be nil.
func IndexesFor(selector fields.Selector) (names []string) {
	if selector == nil {
		return nil
	}
	for _, t := range selector.Requirements() {
		if t.Field != metav1.ObjectNameField && t.Field != NamespaceField {
			names = append(names, fieldIndex+t.Field)
		}
	}
	return names
}

type indexPanic struct {
	error
	stack string
}

func (s *Store) logIndexFailure(index string, obj any, err error) {
	panicked, _ := err.(indexPanic)
	s.log.Error(err, "An index function fails for an object, and so do lists by that index", "kind", s.gvk.String(),
		"index", FieldOf(index), "object", KeyOf(obj), "resourceVersion", VersionOf(obj), "stack", panicked.stack)
}

// callIndex calls a user's index function, and turns a panic into an error.
func callIndex(function toolscache.IndexFunc, obj any) (values []string, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = indexPanic{fmt.Errorf("the index function panicked: %v", r), string(debug.Stack())}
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
		if value, ok := strings.CutPrefix(value, inNamespace(metav1.NamespaceAll, "")); ok {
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
			out = append(out, inNamespace(metav1.NamespaceAll, value))
			if namespace != "" {
				out = append(out, inNamespace(namespace, value))
			}
		}
		return out, nil
	}
}

// function returns the name and the function of the index on a field. The function is nil if there is no such index.
func (s *Store) function(field string) (string, toolscache.IndexFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fieldIndex + field, s.functions[fieldIndex+field]
}

// indexLabel adds an index on a label unless there is one, and reports whether there is one now.
func (s *Store) indexLabel(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.labels[key] && len(s.labels) < maxLabelIndexes {
		err := s.inner.AddIndexers(toolscache.Indexers{labelIndex + key: labelFunction(key)})
		s.labels[key] = err == nil
	}
	return s.labels[key]
}

// FieldIndex returns the index for a function that was given to IndexField.
func FieldIndex(field string, values client.IndexerFunc) toolscache.Indexers {
	return toolscache.Indexers{fieldIndex + field: func(in any) ([]string, error) {
		obj, ok := in.(client.Object)
		if !ok {
			return nil, fmt.Errorf("%T is not a client.Object", in)
		}
		return values(obj), nil
	}}
}

// anyOf stands in for an object that has several values in the index of a label. client-go's Index then finds the objects with any
// of them, all at one moment.
type anyOf []string

func labelFunction(key string) toolscache.IndexFunc {
	ofObject := withNamespace(func(obj any) []string {
		if value := labelOf(obj, key); value != "" {
			return []string{value}
		}
		return nil
	})
	return func(obj any) ([]string, error) {
		if values, ok := obj.(anyOf); ok {
			return values, nil
		}
		return ofObject(obj)
	}
}
