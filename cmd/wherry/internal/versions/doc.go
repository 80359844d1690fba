// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package versions implements the commands that replace one API version of a kind with another: add
// version, promote and retire.
//
// There are two special roles that a version can play:
//
//   - The stored version is the one in which the API server keeps the objects, and which the
//     project's code uses.
//   - The hub is the version that all others, the spokes, are converted to and from.
//
// The first version stays the hub until it is retired, so promoting another version does not
// require rewriting any conversion.
package versions
