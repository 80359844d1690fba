// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package listwatch fills a store from the API server. It is the middle layer of the cache, and the only one that sends requests.
//
// The contract:
//
//   - A [Source] has one informer of client-go. Its reflector alone decides when to retry, resume or list again. The source sends
//     each request that the reflector asks for, and passes every event and error on. It logs failures, and keeps the latest one
//     in its [Status].
//   - Every object from the server is decoded, transformed and packed in the same way, whether it is for the store or for a
//     live read. One that cannot be read becomes a store.Unreadable. Only the informer of a user's NewInformer gets plain
//     objects, and applies the transform itself.
//   - [Source.Version] never claims more than the store has. It is empty from a restore of the server until the next list.
//   - The source is not told of own writes, and keeps no answer of a live read. It uses package ownwrites only for selections
//     and to compare versions.
//   - All methods are safe for concurrent use.
package listwatch
