// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package datadir marks the errors that another data directory would avoid, and keeps the server's
// files out of git.
package datadir

// UnsuitableError says that the owner, permissions or file system of a directory rule it out.
type UnsuitableError struct{ Err error }

func (e UnsuitableError) Error() string { return e.Err.Error() }
func (e UnsuitableError) Unwrap() error { return e.Err }
