// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package cache keeps objects of the API server in memory, updates them by watch, and calls event handlers when they
// change. It is built on client-go's informers.
//
// The first read of a kind starts an informer for it and waits until the informer has listed all objects,
// unless [Options.ReaderFailOnMissingInformer] is set. Later reads are answered from memory.
//
// The client of a manager or cluster also reads its own writes. If you give a cache to client.New yourself, set
// CacheOptions.EnableReadYourWritesConsistency for that. The [guide] says what you can rely on.
//
// [guide]: https://github.com/wherry-dev/wherry/blob/main/docs/cache.md
package cache
