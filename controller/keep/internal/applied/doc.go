// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package applied detects when two calls to keep's Apply in one reconcile work against each other.
//
// Apply maintains a set of children, which is identified by its owner and field owner. It writes
// the children that it is given and deletes the rest of the set, so a second call for the same set
// can delete what the first one wrote. Such a call is rejected; see [Calls] for the details.
//
// The package also holds the [Memory] that a controller has of its earlier reconciles.
package applied
