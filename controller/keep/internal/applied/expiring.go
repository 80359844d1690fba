// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"maps"
	"sync"
	"time"
)

// sweepInterval is how often an expiringMap frees its expired entries, provided that it is written.
const sweepInterval = time.Minute

// An expiringMap is a map whose entries disappear unless they are set again in time. The zero value is
// ready to use, and it is safe for concurrent use.
//
// Its size depends only on the number of keys, so an entry can be renewed in every reconcile. That
// rules out apimachinery's cache.Expiring, which keeps a record of each Set until it expires.
type expiringMap[K comparable, V any] struct {
	mu        sync.Mutex
	entries   map[K]expiringEntry[V]
	nextSweep time.Time
}

type expiringEntry[V any] struct {
	value   V
	expires time.Time
}

// get returns the value for key, unless there is none or it has expired.
func (m *expiringMap[K, V]) get(key K) (value V, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	entry, found := m.entries[key]
	if !found || !time.Now().Before(entry.expires) {
		return value, false
	}
	return entry.value, true
}

// set stores value under key for the duration ttl.
func (m *expiringMap[K, V]) set(key K, value V, ttl time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()

	now := time.Now()
	if !now.Before(m.nextSweep) {
		maps.DeleteFunc(m.entries, func(_ K, entry expiringEntry[V]) bool { return !now.Before(entry.expires) })
		m.nextSweep = now.Add(sweepInterval)
	}

	if m.entries == nil {
		m.entries = map[K]expiringEntry[V]{}
	}
	m.entries[key] = expiringEntry[V]{value: value, expires: now.Add(ttl)}
}

// delete removes the entry for key, if there is one.
func (m *expiringMap[K, V]) delete(key K) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.entries, key)
}
