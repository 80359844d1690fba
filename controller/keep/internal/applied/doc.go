// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package applied detects when two calls to keep's Apply in one reconcile work against each other.
//
// Apply maintains a set of children, which is identified by its owner and field owner. It writes
// the children that it is given and deletes the rest of the set, so a second call for the same set
// can delete what the first one wrote. That is allowed, because it is how a program applies
// children in stages or replaces one by hand. A call is rejected only if it would destroy data, or
// if the calls really do keep undoing each other. See [Calls] for the details.
package applied
