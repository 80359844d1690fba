// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package listwatch fills a store from the API server. It is the middle layer of the cache, and the
// only one that sends requests. Those include live reads, which bypass the store.
//
// The contract:
//
//   - A [Source] has one client-go informer, whose reflector alone decides when to retry, resume or
//     relist. The source sends each request that the reflector asks for, and passes on every event
//     and error. It logs failures, and keeps the latest one in its [Status].
//   - Every object from the server is decoded, transformed and packed in the same way, whether it
//     is for the store or for a live read. An object that cannot be read is replaced by a
//     store.Unreadable. The exception is an informer from the user's NewInformer, which gets plain
//     objects and applies the transform itself.
//   - [Source.Version] is never ahead of the store's contents. After the server was restored from a
//     backup, it is empty until the next list.
//   - The source is not told about the process's own writes, and does not keep the results of live
//     reads. It uses package ownwrites only for selections and to compare resourceVersions.
//   - All methods are safe for concurrent use.
package listwatch
