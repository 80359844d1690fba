// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package consistency gives the cache read-your-writes consistency. It is the top layer of the
// cache's machinery, and chooses between an informer's store, which may lag, and the API server.
//
// An own write is a write by one of the cache's own clients. A live read is a read that is sent to
// the API server. Either can reveal a state that the store has not reached yet, so each response is
// remembered, as an ownwrites.Fact, until the store catches up. Package ownwrites holds the facts
// and decides whether a state is new enough. This package does the waiting, and decides which
// requests to send.
//
// The contract:
//
//   - [ObserveWrite] is called for each write. Once the write has ended, [Reader.Read] returns its
//     result, something newer, or an error. Dry runs and writes with
//     DisableReadYourWritesConsistency are exempt. [Reader.CatchUp] extends the guarantee to
//     earlier writes by other clients, with the exceptions that it documents.
//   - Read returns objects as they were at a single moment. It never mixes written objects with
//     those of the store.
//   - If the store lacks a write, Read first waits briefly for its watch event. Then it requests as
//     little as it can from the server, within rate limits for each reader. It skips the wait if
//     the watch is known to lag, or if the write may produce no event. A read that no write affects
//     neither waits nor sends a request.
//   - The results are stored objects, which must not be modified.
//   - The owner of a reader runs [Reader.Run], and calls [Reader.OnEvent] and [Reader.OnRestore].
//   - All methods are safe for concurrent use.
package consistency
