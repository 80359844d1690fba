// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package listwatch fills a store from the API server. It is the middle layer of the cache, and the only one that sends requests.
//
// The contract:
//
//   - A [Source] has one informer of client-go. Its reflector alone decides when to retry, resume or list again. The source sends
//     each request that the reflector asks for, and passes every event and error on.
//   - Every object from the server is decoded, transformed and packed in the same way, whether it is for the store or for a
//     live read. One that cannot be read becomes a store.Unreadable.
//   - [Source.Version] never claims more than the store has. It is empty from a restore of the server until the next list.
//   - The source knows nothing of own writes, and keeps no answer of a live read.
//   - All methods are safe for concurrent use.
package listwatch
