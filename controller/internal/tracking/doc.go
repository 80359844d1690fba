// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package tracking implements TrackReads: it reconciles a key again when an object that its last
// reconcile has read changes.
//
// A tracked read has three steps. It adds an event handler to the informers of the kind, records
// what it is about to read in a "note", and only then reads. Any change that the read misses
// therefore comes after the note, so the handler finds the note and queues the key.
//
// The notes of a key are dropped when its next reconcile begins.
package tracking
