// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"fmt"
	"slices"
	"sync"

	toolscache "k8s.io/client-go/tools/cache"
)

const (
	// maxCursors is how many different paged lists of an informer have a cursor at a time. Others look at all objects for
	// each page.
	maxCursors = 16

	// maxCursorChanges is how many objects may change between two pages before a cursor is made again.
	maxCursorChanges = 10_000

	// maxPageAttempts is how often a page is read by its cursor, while events change the store during each attempt.
	maxPageAttempts = 3

	// cursorIndex has no values. The store calls its function for each object that enters, before any read can see that.
	// An event handler would be told too late for a page that follows an own write.
	cursorIndex = "wherry:cursors"
)

// cursors lets a paged List go on where it has stopped, although the store has no order. They change no result.
type cursors struct {
	reading sync.Mutex // held while a page is read; guards indexed and the keys of all cursors
	indexed bool

	mu      sync.Mutex // the store's lock is never taken under it
	byQuery map[string]*cursor
}

// cursor has the keys of all objects that a query selects, and perhaps more.
type cursor struct {
	keys    []string // sorted
	changed []string // not yet among keys
	used    bool     // since the last call of dropUnused
}

// nextPage returns the objects of a page after the first, and one more if there is one. If ok is false, the caller must
// find them without a cursor.
func (s *Store) nextPage(q *Query) (found []Item, ok bool) {
	s.cursors.reading.Lock()
	defer s.cursors.reading.Unlock()
	for range maxPageAttempts {
		version := s.inner.LastStoreSyncResourceVersion()
		if version == "" {
			break
		}
		keys, ok := s.sortedKeys(q)
		if !ok {
			break
		}
		from, _ := slices.BinarySearch(keys, q.after)
		found, err := s.firstOf(keys[from:], q)
		if err != nil || s.inner.LastStoreSyncResourceVersion() == version { // all objects are from one moment
			return found, err == nil
		}
	}
	return nil, false
}

// firstOf returns the first objects with these keys that a query selects: one more than its limit.
func (s *Store) firstOf(keys []string, q *Query) (found []Item, err error) {
	for len(keys) > 0 && len(found) <= q.limit {
		n := min(len(keys)-1, q.limit-len(found)) + 1
		objects := make([]any, 0, n)
		for _, key := range keys[:n] {
			if obj, exists, _ := s.inner.GetByKey(key); exists { // client-go's store returns no error
				objects = append(objects, obj)
			}
		}
		more, err := s.Filter(objects, q)
		if err != nil {
			return nil, err
		}
		found, keys = append(found, more...), keys[n:]
	}
	return found, nil
}

// sortedKeys returns the keys of a query's cursor, which it makes or brings up to date.
func (s *Store) sortedKeys(q *Query) (keys []string, ok bool) {
	all := &s.cursors
	if !all.indexed {
		if all.indexed = s.inner.AddIndexers(toolscache.Indexers{cursorIndex: all.objectChanged}) == nil; !all.indexed {
			return nil, false
		}
	}

	// The cursor is registered before the store is searched, so that it misses no change.
	c, changed := all.take(fmt.Sprintf("%v %q %#v %#v %v %v", q.form, q.namespace, q.labels, q.fields, q.nothing, q.skipUnreadable))
	if c == nil {
		return nil, false
	}
	if c.keys == nil {
		whole := *q
		whole.after = ""
		found, err := s.Find(&whole)
		if err != nil {
			return nil, false
		}
		for _, it := range found {
			c.keys = append(c.keys, it.Key)
		}
		slices.Sort(c.keys)
	}

	for _, key := range changed {
		if at, found := slices.BinarySearch(c.keys, key); !found {
			c.keys = slices.Insert(c.keys, at, key)
		}
	}
	return c.keys, true
}

// take returns the cursor of a query, which may be new, and the keys that have changed since the last call. It returns nil
// if there are too many cursors.
func (all *cursors) take(query string) (c *cursor, changed []string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if c = all.byQuery[query]; c == nil {
		if len(all.byQuery) >= maxCursors {
			return nil, nil
		}
		c = &cursor{}
		all.byQuery[query] = c
	}
	changed, c.changed, c.used = c.changed, nil, true
	return c, changed
}

// objectChanged is the function of cursorIndex.
func (all *cursors) objectChanged(obj any) ([]string, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for query, c := range all.byQuery {
		if c.changed = append(c.changed, KeyOf(obj)); len(c.changed) > maxCursorChanges {
			delete(all.byQuery, query)
		}
	}
	return nil, nil
}

// dropUnused drops the cursors that no page has used since the last call.
func (all *cursors) dropUnused() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for query, c := range all.byQuery {
		if !c.used {
			delete(all.byQuery, query)
		}
		c.used = false
	}
}
