// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package applied detects when two calls to keep's Apply in one reconcile work against each other.
//
// Each call applies a set of children, identified by its owner and field owner. A call is allowed
// to delete what another call for the same set wants, because that is how a program applies
// children in stages or replaces one by hand. Calls are rejected only if they would destroy data or
// really do undo each other.
package applied
