// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"iter"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	toolscache "k8s.io/client-go/tools/cache"
)

// fewCandidates is the number of objects up to which a List does not look for a better index.
const fewCandidates = 64

// bucket names the objects that have a value in an index, or for a label one of several.
type bucket struct {
	index, value string
	several      bool // value is a list with commas, which no label value has
}

func (s *Store) objectsIn(b bucket) ([]any, error) {
	if b.several {
		return s.inner.Index(b.index, anyOf(strings.Split(b.value, ",")))
	}
	return s.inner.ByIndex(b.index, b.value)
}

// labelBucket returns the bucket with all objects that meet a requirement, if there is one.
func labelBucket(r labels.Requirement, namespace string) (b bucket, ok bool) {
	if !slices.Contains([]selection.Operator{selection.Equals, selection.DoubleEquals, selection.In}, r.Operator()) {
		return b, false
	}
	values := r.ValuesUnsorted()
	for n, value := range values {
		if values[n] = inNamespace(namespace, value); value == "" || strings.Contains(values[n], ",") {
			return b, false // not indexed, or not valid
		}
	}
	return bucket{labelIndex + r.Key(), strings.Join(values, ","), len(values) > 1}, len(values) > 0
}

// candidates uses the best index to find the objects that a query may select. rest is the part of the query that must still
// be checked for each of them.
//
// The store can tell the size of a bucket only by copying it. So the sizes of large ones are remembered for a while.
func (s *Store) candidates(q *Query) (found []any, rest *Query, err error) {
	if err := s.indexError(q); err != nil {
		return nil, nil, err
	}

	var best bucket
	var bestSize int
	for b, unchecked := range s.buckets(q) {
		size := s.rememberedSize(b)
		if size == 0 {
			if found, err = s.objectsIn(b); err != nil || len(found) <= fewCandidates {
				return found, unchecked, err
			}
			size = len(found)
			s.rememberSize(b, size)
		}
		if rest == nil || size < bestSize {
			best, bestSize, rest = b, size, unchecked
		}
	}

	switch {
	case rest != nil:
		found, err = s.objectsIn(best)
		return found, rest, err
	case q.namespace != metav1.NamespaceAll:
		found, err = s.inner.ByIndex(toolscache.NamespaceIndex, q.namespace)
		return found, q, err
	}
	return s.List(), q, nil
}

// indexError returns the error of an index function that fails for an object which the query may select.
func (s *Store) indexError(q *Query) error {
	for _, t := range q.fields {
		name, function := s.function(t.field)
		if function == nil {
			continue
		}
		failed, err := s.inner.ByIndex(name, inNamespace(q.namespace, indexFailed))
		if err == nil {
			_, err = s.Filter(failed, q) // it calls the function again
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// buckets yields each bucket that has all objects of a query, with the part of the query that it does not check. The index
// of a label is built when it is reached.
func (s *Store) buckets(q *Query) iter.Seq2[bucket, *Query] {
	return func(yield func(bucket, *Query) bool) {
		for n, t := range q.fields {
			if name, function := s.function(t.field); function != nil && !t.not {
				rest := *q
				rest.fields = slices.Delete(slices.Clone(q.fields), n, n+1)
				if !yield(bucket{index: name, value: inNamespace(q.namespace, t.value)}, &rest) {
					return
				}
			}
		}
		if q.labels == nil {
			return
		}
		requirements, _ := q.labels.Requirements()
		for _, r := range requirements {
			if b, ok := labelBucket(r, q.namespace); ok && s.indexLabel(r.Key()) && !yield(b, q) {
				return
			}
		}
	}
}

func (s *Store) rememberedSize(b bucket) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sizes[b]
}

func (s *Store) rememberSize(b bucket, size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sizes[b] = size
}

// ForgetHints drops what was remembered to make lists faster, before it gets old.
func (s *Store) ForgetHints() {
	s.cursors.dropUnused()
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.sizes)
}
