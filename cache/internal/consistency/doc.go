// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package consistency makes reads show the writes of the cache's own clients. It is the top layer of the cache's machinery, between a store that
// may be behind and the API server.
//
// The contract:
//
//   - [ObserveWrite] is told of each write. Once the write has ended, [Reader.Read] returns its result, something newer, or an
//     error. Dry runs and writes with DisableReadYourWritesConsistency do not count. [Reader.CatchUp] extends this to earlier
//     writes of others.
//   - Read returns objects as they were at one moment. Written objects are never laid over the store.
//   - Read waits for the event of a write, and then asks the server for as little as it can, within limits for each reader.
//     It does not wait if the watch is known to be late, or if the write may have no event. A read that no write
//     concerns neither waits nor sends a request.
//   - The results are stored objects, which nobody may change.
//   - The owner of a reader runs [Reader.Run], and calls [Reader.OnEvent] and [Reader.OnRestore].
//   - All methods are safe for concurrent use.
//
// Package ownwrites decides whether a state is new enough. This package does the waiting and asking.
package consistency
