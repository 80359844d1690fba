// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rescaffold merges the scaffold of this command into an existing project.
//
// Each file has three versions: the base, which is the scaffold that the project got last; the project's own; and the fresh one, which
// is what wherry new would write today with the names of the base. git merge-file merges them. The repository is only read.
//
// A fix that did not arrive, or that no longer fits the project, is never reported as a success. missed.go finds the first kind, and
// checks.go and advice.go the second.
//
// A change of a template needs nothing here, with two exceptions that fixes.go has examples of: lines that wherry add inserts, and
// lines that the user's own code depends on.
package rescaffold
