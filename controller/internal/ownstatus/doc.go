// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package ownstatus implements builder.IgnoreOwnStatus. It recognizes the events that a controller
// causes by writing the status of the object that it reconciles (its "own writes").
//
// The pieces fit together as follows:
//
//   - The builder creates one [Filter] for a controller. It adds the filter to the predicates of
//     For, and wraps the reconciler with [Wrap].
//   - Package keep finds the filter with [For], and announces each status write with
//     [Filter.Begin].
//   - The informer calls [Filter.Update], which rejects the event of an announced write.
//   - TrackReads calls [Filter.AfterBatch] for the same update, to learn when it should queue the
//     objects that have read this one.
//
// Package keep writes a status with the resourceVersion as a precondition. If it writes an object
// at version 10 and the server responds with version 14, no other write to that object can lie
// between the two, so an update from 10 to 14 is exactly this write. Every other event passes. For
// example, an informer that has relisted may report a single update from 10 to 17, which includes
// someone else's change and therefore triggers a reconcile.
//
// When in doubt, the filter lets an event pass, which at worst causes an unnecessary reconcile.
package ownstatus
