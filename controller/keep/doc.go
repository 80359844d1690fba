// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package keep does the chores of a Reconcile: it applies and prunes children, writes the status with its conditions, and
// manages a finalizer. Each part works without the others, and with any client.
//
// The guides are docs/children.md and, for things at a provider, docs/outside.md.
package keep
