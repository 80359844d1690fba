// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"reflect"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
)

// verify checks that a store is consistent.
func (s *Store) verify() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var errs []error
	bad := func(format string, args ...any) {
		if len(errs) < 20 {
			errs = append(errs, fmt.Errorf("inconsistent store: "+format, args...))
		}
	}
	last, bytes := "", int64(0)
	s.index.ascend("", "", func(v *version) bool {
		if v.key <= last {
			bad("key %q follows %q", v.key, last)
		}
		if v.created < 1 || v.created > v.mod || v.mod > s.rev {
			bad("%q was created at %d and written at %d, and the store is at %d", v.key, v.created, v.mod, s.rev)
		}
		last = v.key
		bytes += int64(len(v.value))
		return true
	})
	if bytes != s.index.bytes {
		bad("the index counts %d bytes and has %d", s.index.bytes, bytes)
	}
	s.verifyHistory(bad)
	s.shared.verify(bad)
	return errors.Join(errs...)
}

// verifyHistory checks that history is complete and that the index has the newest versions.
func (s *Store) verifyHistory(bad func(string, ...any)) {
	h := &s.history
	if h.compacted < 1 || h.compacted+int64(len(h.events)) != s.rev {
		bad("history has %d events after %d, and the store is at %d", len(h.events), h.compacted, s.rev)
	}
	latest, bytes := make(map[string]*version), int64(0)
	for i, e := range h.events {
		if want := h.compacted + 1 + int64(i); e.rev != want {
			bad("event %d of history has revision %d, want %d", i, e.rev, want)
		}
		if known, ok := latest[e.key]; ok && known != e.prev {
			bad("revision %d of %q does not follow the one before it", e.rev, e.key)
		}
		if e.cur == nil && e.prev == nil {
			bad("revision %d of %q deletes nothing", e.rev, e.key)
		}
		if e.cur != nil && e.cur.mod != e.rev {
			bad("the version of revision %d of %q has revision %d", e.rev, e.key, e.cur.mod)
		}
		latest[e.key] = e.cur
		bytes += e.cost()
	}
	if bytes != h.bytes {
		bad("history counts %d bytes and has %d", h.bytes, bytes)
	}
	for key, v := range latest {
		if s.index.get(key) != v {
			bad("the index does not have the last version of %q", key)
		}
	}
}

// sharedCopies has a copy of each object that readers have shared, to find those that a reader has changed.
type sharedCopies struct {
	mu      sync.Mutex
	objects []sharedCopy
}

type sharedCopy struct {
	key              string
	shared, original runtime.Object
}

func (c *sharedCopies) add(key string, shared runtime.Object) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.objects = append(c.objects, sharedCopy{key, shared, shared.DeepCopyObject()})
}

func (c *sharedCopies) verify(bad func(string, ...any)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range c.objects {
		if !reflect.DeepEqual(o.shared, o.original) {
			bad("a reader changed the shared object %s", o.key)
		}
	}
}
