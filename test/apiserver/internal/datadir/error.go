// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package datadir deals with problems in the directory where the API server stores its data. It
// defines the errors for a directory that is unsuitable, is full, or was deleted or replaced while
// in use. It also keeps the server's files out of git.
package datadir

// UnsuitableError reports that a directory cannot hold the server's data because of its owner,
// permissions or file system.
type UnsuitableError struct{ Err error }

func (e UnsuitableError) Error() string { return e.Err.Error() }
func (e UnsuitableError) Unwrap() error { return e.Err }
