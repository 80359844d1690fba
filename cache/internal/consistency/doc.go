// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package consistency makes reads show the process's own writes. It is the top layer of the cache's machinery, between a store that
// may be behind and the API server.
//
// The contract:
//
//   - [ObserveWrite] is told of each write. Once the write has ended, [Reader.Read] returns its result or something newer.
//   - Read returns objects as they were at one moment. Written objects are never laid over the store.
//   - Read waits for the event of a write, and then asks the server for as little as it can, within limits for each reader.
//     A read that no write concerns neither waits nor sends a request.
//   - The results are stored objects, which nobody may change.
//   - All methods are safe for concurrent use.
//
// Package ownwrites decides whether a state is new enough. This package does the waiting and asking.
package consistency
