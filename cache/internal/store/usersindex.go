// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/internal/cache/packed"
)

// client-go indexes a whole list under the store's write lock, which blocks all reads, and it does
// the same for an index that is added later. The user's index functions need decoded objects, and
// decoding a packed kind takes seconds. So the values are computed ahead, outside the lock, and
// client-go then only collects them.

// A usersIndex is an index whose function comes from the program.
type usersIndex struct {
	store    *Store
	name     string
	function toolscache.IndexFunc // accepts stored objects, and may fail
	logLimit rate.Sometimes       // the function may fail for every object

	mu    sync.Mutex
	ahead map[*packed.Object][]string // the values that client-go has yet to collect
}

func (s *Store) newUsersIndex(name string, function toolscache.IndexFunc) *usersIndex {
	return &usersIndex{
		store:    s,
		name:     name,
		function: s.adaptIndexFunc(name, function),
		logLimit: rate.Sometimes{First: 20, Interval: time.Second},
	}
}

// forClientGo returns the function to give to client-go, which never fails.
func (x *usersIndex) forClientGo() toolscache.IndexFunc {
	if strings.HasPrefix(x.name, fieldIndex) {
		return withNamespace(x.collect)
	}
	return func(stored any) ([]string, error) { return x.collect(stored), nil }
}

// compute returns the values of a stored object, or indexFailed if the function fails.
func (x *usersIndex) compute(stored any) []string {
	values, err := callIndex(x.function, stored)
	if err == nil {
		return values
	}

	// The informer already logs unreadable objects.
	if _, unreadable := stored.(*Unreadable); !unreadable {
		x.logLimit.Do(func() { x.store.logIndexFailure(x.name, stored, err) })
	}
	return []string{indexFailed}
}

// computeAhead computes the values of o, and holds them for collect.
func (x *usersIndex) computeAhead(o *packed.Object) {
	// The function may reuse its result, and a value may be part of a long text, which would
	// otherwise stay in memory until the list is complete.
	values := slices.Clone(x.compute(o))
	for i, value := range values {
		values[i] = strings.Clone(value)
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ahead == nil {
		x.ahead = map[*packed.Object][]string{}
	}
	x.ahead[o] = values
}

// collect is like compute, but hands over the result of computeAhead if there is one.
func (x *usersIndex) collect(stored any) []string {
	o, _ := stored.(*packed.Object)

	x.mu.Lock()
	values, isComputed := x.ahead[o]
	delete(x.ahead, o)
	if len(x.ahead) == 0 {
		x.ahead = nil // maps do not shrink
	}
	x.mu.Unlock()

	if isComputed {
		return values
	}
	return x.compute(stored)
}

func (x *usersIndex) forgetAhead() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.ahead = nil
}

// indexAhead calls computeAhead of each index, if stored is packed.
func indexAhead(indexes []*usersIndex, stored any) {
	if o, isPacked := stored.(*packed.Object); isPacked {
		for _, x := range indexes {
			x.computeAhead(o)
		}
	}
}

// IndexAhead calls the user's index functions for an object of a list that is on its way to the
// store. It is only an optimization: any value that it has not computed is computed later.
func (s *Store) IndexAhead(stored any) { indexAhead(s.usersIndexes(), stored) }

// ForgetIndexedAhead drops the results of IndexAhead. It must be called if one of those objects may
// never reach the store.
func (s *Store) ForgetIndexedAhead() {
	for _, x := range s.usersIndexes() {
		x.forgetAhead()
	}
}

func (s *Store) usersIndexes() []*usersIndex {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.added
}
