// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package ownwrites decides whether a read may use an informer's store, or would miss something that the process already
// knows. It sends no requests and never waits.
//
// Each write and each live read leaves a [Fact] in a [Ledger]: "at this version of the server, this selection had exactly
// these objects". A read takes the facts that are [Pending] when it begins. It may use any [Snapshot] that, for each of
// them, has reached the fact's version or agrees with it in what the read returns.
//
// Facts are never weighed against each other, so their order does not matter. One is removed when the store has reached it,
// or when a request that began after it was recorded has brought a newer fact about all of its objects.
package ownwrites
