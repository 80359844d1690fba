// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"iter"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
)

// fewCandidates is the number of objects up to which a List does not look for a better index.
const fewCandidates = 64

// bucket names the objects that have a value in an index.
type bucket struct{ index, value string }

// candidates uses the best index to find the objects that a query may select. rest is the part of the query that must still
// be checked for each of them.
//
// The store can tell the size of a bucket only by copying it. So the sizes of large ones are remembered for a while.
func (x *indexer) candidates(q *query) (found []any, rest *query, err error) {
	if err := x.indexError(q); err != nil {
		return nil, nil, err
	}
	var best bucket
	var bestSize int
	for b, unchecked := range x.buckets(q) {
		size := x.rememberedSize(b)
		if size == 0 {
			if found, err = x.ByIndex(b.index, b.value); err != nil || len(found) <= fewCandidates {
				return found, unchecked, err
			}
			size = len(found)
			x.rememberSize(b, size)
		}
		if rest == nil || size < bestSize {
			best, bestSize, rest = b, size, unchecked
		}
	}
	switch {
	case rest != nil:
		found, err = x.ByIndex(best.index, best.value)
		return found, rest, err
	case q.namespace != metav1.NamespaceAll:
		found, err = x.ByIndex(toolscache.NamespaceIndex, q.namespace)
		return found, q, err
	}
	return x.List(), q, nil
}

// indexError returns the error of an index function that fails for an object which the query may select.
func (x *indexer) indexError(q *query) error {
	for _, t := range q.fields {
		name, function := x.function(t.field)
		if function == nil {
			continue
		}
		failed, err := x.ByIndex(name, inNamespace(q.namespace, indexFailed))
		if err == nil {
			_, err = x.filter(failed, q) // it calls the function again
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// buckets yields each bucket that has all objects of a query, with the part of the query that it does not check. The index
// of a label is built when it is reached.
func (x *indexer) buckets(q *query) iter.Seq2[bucket, *query] {
	return func(yield func(bucket, *query) bool) {
		for n, t := range q.fields {
			if name, function := x.function(t.field); function != nil && !t.not {
				rest := *q
				rest.fields = slices.Delete(slices.Clone(q.fields), n, n+1)
				if !yield(bucket{name, inNamespace(q.namespace, t.value)}, &rest) {
					return
				}
			}
		}
		if q.labels == nil {
			return
		}
		requirements, _ := q.labels.Requirements()
		for _, r := range requirements {
			value, exact := q.labels.RequiresExactMatch(r.Key())
			if exact && value != "" && x.indexLabel(r.Key()) && !yield(bucket{labelIndex + r.Key(), inNamespace(q.namespace, value)}, q) {
				return
			}
		}
	}
}

func (x *indexer) rememberedSize(b bucket) int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.sizes[b]
}

func (x *indexer) rememberSize(b bucket, size int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.sizes[b] = size
}

// forgetHints drops what was remembered to make lists faster, before it gets old.
func (x *indexer) forgetHints() {
	x.cursors.dropUnused()
	x.mu.Lock()
	defer x.mu.Unlock()
	clear(x.sizes)
}
