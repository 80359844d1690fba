// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package applied detects when two calls of keep's Apply in one reconcile work against each other.
//
// Each call applies a set of children, which is identified by its owner and its field owner. One
// call may delete what another call for the same set wants: that is how a program applies children
// in stages, or replaces one by hand. Such calls are rejected only if they would destroy data, or
// if they really undo each other.
package applied
