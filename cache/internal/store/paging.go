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
	// maxCursors is how many different paginated queries of an informer can have a cursor at a
	// time. Further queries scan all their candidates for each page.
	maxCursors = 16

	// maxCursorChanges is how many changes a cursor may collect between two pages. Beyond that it
	// is dropped, and the next page rebuilds it.
	maxCursorChanges = 10_000

	// maxPageAttempts is how many times nextPage tries to read a page without the store changing in
	// the middle.
	maxPageAttempts = 3

	// cursorIndex is an index without values, which serves as a hook: the Indexer calls its
	// function for each new or changed object before any read can see that object. An event handler
	// would run too late for a page that is read right after a write.
	cursorIndex = "wherry:cursors"
)

// cursors speeds up paginated Lists. The store is unordered, so each page would otherwise have to
// scan and sort all candidates. Instead, a cursor remembers the sorted keys for one query, and each
// page looks up only the keys that it needs. Cursors are only an optimization and never change a
// result.
type cursors struct {
	// pageMu is held while a page is read. It guards indexed, and the keys of all cursors.
	pageMu  sync.Mutex
	indexed bool // cursorIndex has been added to the Indexer

	// mu guards byQuery and the other fields of each cursor. The Indexer holds its own lock when it
	// calls objectChanged, so never call the Indexer with mu held.
	mu      sync.Mutex
	byQuery map[string]*cursor
}

// A cursor holds the keys of all objects that a query selects. It may also hold keys that no longer
// match or exist, because each page is filtered again.
type cursor struct {
	keys    []string // sorted
	changed []string // keys of changed objects, yet to be merged into keys
	used    bool     // a page was read since the last call of dropUnused
}

// nextPage uses a cursor to find the objects of a page other than the first. It includes one object
// beyond the limit, if there is one. If ok is false, the caller must find the objects without a
// cursor.
func (s *Store) nextPage(q *Query) (_ []Item, ok bool) {
	s.cursors.pageMu.Lock()
	defer s.cursors.pageMu.Unlock()

	for range maxPageAttempts {
		version := s.inner.LastStoreSyncResourceVersion()
		if version == "" {
			return nil, false // without a version, concurrent changes cannot be detected
		}
		keys, hasCursor := s.sortedKeys(q)
		if !hasCursor {
			return nil, false
		}

		start, _ := slices.BinarySearch(keys, q.after)
		found, err := s.firstMatches(keys[start:], q)
		if err != nil {
			return nil, false // the search without a cursor reports the error
		}

		// The objects were fetched one by one, so they form a consistent snapshot only if the store
		// has not changed in the meantime.
		unchanged := s.inner.LastStoreSyncResourceVersion() == version
		if unchanged {
			return found, true
		}
	}
	return nil, false
}

// firstMatches looks up keys in order, and returns the first q.limit+1 objects that q selects.
func (s *Store) firstMatches(keys []string, q *Query) (found []Item, err error) {
	for len(keys) > 0 && len(found) <= q.limit {
		// Fetch as many objects as are still missing. Add the 1 last, to avoid an overflow if the limit
		// is math.MaxInt.
		n := min(len(keys)-1, q.limit-len(found)) + 1
		objects := make([]any, 0, n)
		for _, key := range keys[:n] {
			if obj, exists, _ := s.inner.GetByKey(key); exists { // GetByKey never fails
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

// sortedKeys creates or updates the cursor for q, and returns its keys. ok is false if q cannot
// have a cursor. The caller must hold pageMu.
func (s *Store) sortedKeys(q *Query) (keys []string, ok bool) {
	if err := s.ensureCursorIndex(); err != nil {
		return nil, false
	}

	// Register the cursor before searching the store, so that it misses no change.
	c, changed := s.cursors.take(q.cursorKey())
	if c == nil {
		return nil, false
	}

	if c.keys == nil {
		allKeys, err := s.keysOfAllPages(q)
		if err != nil {
			return nil, false
		}
		c.keys = allKeys
	}

	// Add changed objects whether or not they match, since each page is filtered anyway.
	for _, key := range changed {
		if at, found := slices.BinarySearch(c.keys, key); !found {
			c.keys = slices.Insert(c.keys, at, key)
		}
	}
	return c.keys, true
}

// ensureCursorIndex adds cursorIndex to the Indexer if it is missing. The caller must hold pageMu.
func (s *Store) ensureCursorIndex() error {
	if s.cursors.indexed {
		return nil
	}
	if err := s.inner.AddIndexers(toolscache.Indexers{cursorIndex: s.cursors.objectChanged}); err != nil {
		return err
	}
	s.cursors.indexed = true
	return nil
}

// cursorKey identifies the objects that q selects. It leaves out the position and the size of the
// page, so that all pages of a List share one cursor.
func (q *Query) cursorKey() string {
	return fmt.Sprintf("%v %q %#v %#v %v %v", q.form, q.namespace, q.labels, q.fields, q.nothing, q.skipUnreadable)
}

// keysOfAllPages searches the store for the objects on all pages of q, and returns their sorted
// keys.
func (s *Store) keysOfAllPages(q *Query) (keys []string, err error) {
	fromStart := *q
	fromStart.after = ""
	found, err := s.findWithoutCursor(&fromStart)
	if err != nil {
		return nil, err
	}

	for _, item := range found {
		keys = append(keys, item.Key)
	}
	slices.Sort(keys)
	return keys, nil
}

// take returns the cursor of a query, which may be new, and the keys that have changed since the
// last call. It returns nil if there are too many cursors.
func (cs *cursors) take(query string) (c *cursor, changed []string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()

	if c = cs.byQuery[query]; c == nil {
		if len(cs.byQuery) >= maxCursors {
			return nil, nil
		}
		c = &cursor{}
		cs.byQuery[query] = c
	}

	changed, c.changed = c.changed, nil
	c.used = true
	return c, changed
}

// objectChanged is the index function of cursorIndex. It records the object's key in every cursor.
func (cs *cursors) objectChanged(obj any) ([]string, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for query, c := range cs.byQuery {
		c.changed = append(c.changed, KeyOf(obj))
		if len(c.changed) > maxCursorChanges {
			delete(cs.byQuery, query)
		}
	}
	return nil, nil
}

// dropUnused drops the cursors that no page has used since the last call.
func (cs *cursors) dropUnused() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for query, c := range cs.byQuery {
		if !c.used {
			delete(cs.byQuery, query)
		}
		c.used = false
	}
}
