// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import "github.com/wherry-dev/wherry/client"

// UnconfirmedWrites returns how many own writes a cache has recorded that its stores may not contain yet.
func UnconfirmedWrites(c Cache) (n int) {
	for _, k := range c.(*informerCache).allKinds() {
		for _, i := range k.informers() {
			n += i.consistent.Unconfirmed()
		}
	}
	return n
}

// Packed reports whether a cache packs the objects of obj's kind, which it must hold.
func Packed(c Cache, obj client.Object) bool {
	key, _ := c.(*informerCache).keyOf(obj)
	return c.(*informerCache).findKind(key).informers()[0].source.Status().Packed
}

// ReaderOf returns the CacheReader of obj's kind, which the cache must hold.
func ReaderOf(c Cache, obj client.Object) *CacheReader {
	key, _ := c.(*informerCache).keyOf(obj)
	return &c.(*informerCache).findKind(key).informers()[0].reader
}
