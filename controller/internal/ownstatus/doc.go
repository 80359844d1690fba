// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package ownstatus is the machinery behind builder.IgnoreOwnStatus. It recognizes the events that a controller causes by writing the
// status of the object that it reconciles.
//
// Four parties take part:
//
//   - The builder makes one [Filter] for a controller. It adds the filter to the predicates of For, and wraps the reconciler with [Wrap].
//   - Package keep finds the filter with [For], and announces each write of the status with [Filter.Begin].
//   - The informer calls [Filter.Update] for each update, which drops the event of an announced write.
//   - TrackReads calls [Filter.AfterBatch] for the same update, to learn when it should wake the objects that have read this one.
//
// Package keep writes a status with a resourceVersion as its precondition. Suppose that it writes a Site at version 10, and the server
// answers with version 14. No other write of that Site can lie between the two, so an update from 10 to 14 is this write and nothing
// else. Every other event passes. For example, an informer that has listed again may report one update from 10 to 17. That includes
// somebody else's change, and so it starts a reconcile.
//
// In doubt an event passes, which costs only a needless reconcile.
package ownstatus
