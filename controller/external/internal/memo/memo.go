// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package memo

import "k8s.io/utils/lru"

// A Cache drops its least recently used entry when it is full. It is safe for concurrent use.
type Cache[K comparable, V any] struct{ entries *lru.Cache }

// New returns a Cache for up to size entries.
func New[K comparable, V any](size int) Cache[K, V] { return Cache[K, V]{lru.New(size)} }

// Get returns the value for key, or the zero value.
func (c Cache[K, V]) Get(key K) V {
	stored, _ := c.entries.Get(key)
	value, _ := stored.(V)
	return value
}

// Add sets the value for key.
func (c Cache[K, V]) Add(key K, value V) { c.entries.Add(key, value) }

// Remove drops the value for key, if there is one.
func (c Cache[K, V]) Remove(key K) { c.entries.Remove(key) }
