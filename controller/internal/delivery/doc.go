// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package delivery passes the events of a source through its predicates and its event handler to
// the controller's queue, and records why each key was added.
//
// Panics in user code are recovered: a predicate that panics lets its event
// through, and a handler that panics loses the event. Package recovery counts
// and logs both.
package delivery
