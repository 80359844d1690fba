// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package store finds objects in the Indexer of one informer. It is the lowest layer of the cache: it sends no requests, never
// waits, and starts no goroutines.
//
// The contract:
//
//   - client-go's informer fills the Indexer. A [Store] only adds indexes to it, also when a query first needs one for a label.
//   - A stored object is a decoded one, a *packed.Object, an [*Unreadable] or a result of [Box]. [Decoded] and [MetadataOf] take
//     all of them. Stored objects are shared, so nobody may change them.
//   - [Store.Find] returns objects as they were at one moment, in no order. Indexes and cursors make it faster, and never change its
//     result. [Query.Page] sorts it.
//   - All methods are safe for concurrent use.
package store
