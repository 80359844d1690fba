// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package store finds objects in the Indexer of one informer. It is the lowest layer of the cache:
// it sends no requests, never waits, and starts no goroutines.
//
// The contract:
//
//   - client-go's informer fills the Indexer. A [Store] only adds indexes to it. The index for a
//     label is added when a query first needs it.
//   - A stored object is a decoded object, a *packed.Object, an [*Unreadable] or a result of [Box].
//     [Decoded] and [MetadataOf] accept all of them. Stored objects are shared, and must not be
//     modified.
//   - [Store.Find] returns objects as they were at a single moment, in no particular order. Indexes
//     and cursors make it faster, but never change its result. [Query.Page] sorts the result.
//   - All methods are safe for concurrent use.
package store
