// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package tracking implements TrackReads, which reconciles a key again after a change to an object
// that its last reconcile read.
//
// A tracked read first adds an event handler to the kind's informers, then records what it is about
// to read in a "note", and only then performs the read. Any change that the read misses therefore
// happens after the note exists, so the handler finds the note and queues the key.
//
// The notes of a key are dropped when its next reconcile begins.
package tracking
