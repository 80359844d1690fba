// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rescaffold implements the merge in wherry upgrade --scaffold. The scaffold is the set of
// files that wherry new writes, such as the Makefile and the manifests. When a release improves
// these files, this package brings the improvements into an existing project, and keeps the user's
// edits.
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
// Changing a template normally needs no change here. The exception is a line that the user's code
// depends on (see withhold.go). A scaffold that is too old is left to an earlier release's command
// (see outdated.go).
package rescaffold
