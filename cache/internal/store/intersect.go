// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"slices"

	"github.com/wherry-dev/wherry/internal/cache/packed"
)

// This file checks an indexed field of packed objects without decoding them.
//
// Consider a query for the Pods with node=n1 and phase=Pending, whose candidates come from the
// bucket of n1. Calling the index function of the phase would decode every candidate. It is much
// cheaper to fetch the bucket of the pending Pods too, and see which candidates are in it.

// bytesPerBucketEntry is how many bytes can be decoded in about the time that it takes to fetch one
// object of a bucket.
const bytesPerBucketEntry = 64

// An intersection tells, for each packed candidate of a query, whether it was found in a bucket.
type intersection map[*packed.Object]bool

// withIntersections returns a query that selects the same candidates as q, but whose indexed terms
// have an intersection wherever that is cheaper than decoding.
func (s *Store) withIntersections(q *Query, candidates []any) (*Query, error) {
	if !slices.ContainsFunc(q.fields, func(t fieldTerm) bool { return t.indexed }) {
		return q, nil
	}

	bytesToDecode := 0
	for _, obj := range candidates {
		if o, isPacked := obj.(*packed.Object); isPacked {
			bytesToDecode += costOfIndexFunction(o)
		}
	}
	if bytesToDecode == 0 {
		return q, nil
	}

	prepared := *q
	prepared.fields = slices.Clone(q.fields)
	for i, term := range q.fields {
		b := bucket{index: fieldIndex + term.field, value: inNamespace(q.namespace, term.value)}
		size, _ := s.rememberedSize(b)
		if !term.indexed || size*bytesPerBucketEntry > bytesToDecode {
			continue
		}

		members, err := s.objectsIn(b)
		if err != nil {
			return nil, err
		}
		if len(members) > fewCandidates {
			s.rememberSize(b, len(members))
		}
		prepared.fields[i].inBucket = intersect(candidates, members)
	}
	return &prepared, nil
}

// costOfIndexFunction estimates the time that it takes to call an index function for o, in bytes to
// decode. That is little if o is decoded already, as the results of a frequent List are.
func costOfIndexFunction(o *packed.Object) int {
	if o.AlreadyDecoded() != nil {
		return bytesPerBucketEntry
	}
	return o.Size()
}

func intersect(candidates, members []any) intersection {
	found := make(intersection, len(candidates))
	for _, obj := range candidates {
		if o, isPacked := obj.(*packed.Object); isPacked {
			found[o] = false
		}
	}

	for _, obj := range members {
		o, _ := obj.(*packed.Object)
		if _, isCandidate := found[o]; isCandidate {
			found[o] = true
		}
	}
	return found
}

// lookUp reports whether the candidate obj belongs in the bucket of an intersection. If known is
// false, only the index function can tell.
func (s *Store) lookUp(in intersection, obj any, key string) (belongs, known bool) {
	o, _ := obj.(*packed.Object)
	belongs, known = in[o]
	if known && !belongs {
		// The bucket was fetched after the candidates, so it also lacks an object that was updated or
		// deleted in between. A query must still judge the version that it has found.
		known = s.Get(key) == obj
	}
	return belongs, known
}
