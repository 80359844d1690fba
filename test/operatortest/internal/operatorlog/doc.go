// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package operatorlog scans an operator's log for panics, reconciler errors, types missing from the
// scheme, and fields missing from a CRD.
//
// Because the operator chooses its own logger, its metrics are the authority on whether it has
// panicked, and the log only adds the location and the stack trace. See [Process.NoteCounts].
//
// A [Log] lasts for the whole run. Each start of the operator writes to a new [Process].
package operatorlog
