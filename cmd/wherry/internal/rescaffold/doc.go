// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rescaffold merges the scaffold of this command into an existing project.
//
// It uses git merge-file to merge three versions of each file:
//
//   - base is the scaffold that the project last received.
//   - own is the project's file, with the user's edits.
//   - fresh is what wherry new would write today, given the same names as in the base.
//
// The git repository itself is never modified.
//
// The merge never reports success for a scaffold fix that did not reach the project (see
// missed.go), or that does not fit it (see checks.go and advice.go).
//
// Changing a template normally needs no change here. The exceptions are lines that wherry add
// inserts (see fixes.go), and lines that the user's code depends on (see withhold.go).
package rescaffold
