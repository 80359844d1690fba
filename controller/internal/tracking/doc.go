// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package tracking reconciles a key again when something changes that its last reconcile has read.
//
// A read first has a handler on the informers that can tell of a change, then leaves a note, and then reads. So every change
// that the read does not show finds the note. The notes of a key are dropped when its next reconcile begins.
package tracking
