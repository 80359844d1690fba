// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package operatorlog reads an operator's log. It finds panics, the errors of reconcilers, types that
// the scheme lacks, and fields that a CRD lacks.
//
// The operator chooses its logger, so its metrics decide whether it has panicked. The log adds the
// place and the stack trace. See [Process.NoteCounts].
//
// A [Log] lasts for the whole run. Each start of the operator writes to a new [Process].
package operatorlog
