// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package ownwrites decides whether a read may use an informer's store, or would miss something
// that the process already knows. It sends no requests and never waits: package consistency does
// that.
//
// # The problem
//
// Three parties see the API server at different times. A writer gets the response to its write at
// once. The informer's store learns of the write only when the watch brings its event. A reader
// that runs in between would not see the write. A live read, that is, a read from the API server,
// has the same effect as a write: a later read from the store could show an older state.
//
// # The rule
//
// Each write and each live read leaves a [Fact] in a [Ledger]: "at this resourceVersion, this
// [Selection] had exactly these objects". When a read begins, it takes the facts that concern it,
// as a [Pending]. The read may then use any [Snapshot], such as the store, that passes one of two
// tests for each fact:
//
//   - The snapshot has reached the fact's version. It then includes the write, or whatever has
//     replaced it since.
//   - The snapshot is older, but agrees with the fact in everything that the read returns.
//
// For example, the store is at version 90, and a reconciler creates the ConfigMap a, which gets
// version 100. The fact is "at 100, the name a had the object of version 100". A Get of b is not
// concerned. A Get of a must wait for the event. A List of the ConfigMaps with a label that a lacks
// may use the store at once, because its result is the same with and without a.
//
// # When a fact is removed
//
// Facts are never weighed against each other, so their order does not matter. A fact is removed
// when the store has reached its version. It is also removed when a newer fact describes all of its
// objects. The request behind the newer fact must have begun after the older fact was recorded. If
// two requests overlap, nobody knows which of them the server handled first, so both facts stay.
//
// Two cases cannot wait for a version. After the server was restored from a backup, [Ledger.Reset]
// replaces all facts. And if a server's versions are not numbers, its facts expire.
package ownwrites
