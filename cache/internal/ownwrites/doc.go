// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package ownwrites decides whether a read may use an informer's store, or would miss something
// that the process already knows. It sends no requests and never waits: package consistency does
// that.
//
// # The problem
//
// A writer receives the response to its write immediately, but the informer's store learns of the
// write only when the watch delivers its event. A read in between would not see the write. A live
// read (a read from the API server) causes the same problem, because a later read from the store
// could return an older state.
//
// # The rule
//
// Each write and each live read leaves a [Fact] in a [Ledger]: "at this resourceVersion, this
// [Selection] had exactly these objects". When a read begins, it collects the relevant facts in a
// [Pending]. The read may then use any [Snapshot], such as the store, that passes one of two tests
// for each fact:
//
//   - The snapshot has reached the fact's version. It then includes the write, or whatever has
//     replaced it since.
//   - The snapshot is older, but agrees with the fact in everything that the read returns.
//
// For example, suppose the store is at version 90 and a reconciler creates ConfigMap "a" at version
// 100. The fact is that at version 100, "a" existed with that version. A Get of "b" is unaffected,
// but a Get of "a" must wait for the event. A List by a label that "a" lacks may use the store
// right away, because its result is the same with or without "a".
//
// # When a fact is removed
//
// Facts are never weighed against each other, so their order does not matter. A fact is removed
// when the store has reached its version, or when a newer fact describes all of its objects. In the
// second case, the request behind the newer fact must have begun after the older fact was recorded.
// If two requests overlap, we can't tell which one the server handled first, so both facts stay.
//
// In two cases, a fact can't wait for a version. After the server is restored from a backup,
// [Ledger.Reset] replaces all facts. If a server's versions are not numbers, its facts expire.
package ownwrites
