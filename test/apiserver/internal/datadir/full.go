// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"errors"
	"fmt"
	"syscall"
)

// NoRoomError reports that a write in Dir failed because of a full disk, a disk quota or a file
// size limit. Its message tells the user how to fix that.
type NoRoomError struct {
	Dir string
	Err error
}

func (e *NoRoomError) Unwrap() error { return e.Err }

func (e *NoRoomError) Error() string {
	if errors.Is(e.Err, syscall.EFBIG) {
		return fmt.Sprintf("a file in %s would exceed the file size limit (%v): raise that limit (ulimit -f), and try again",
			e.Dir, e.Err)
	}
	return fmt.Sprintf("the disk that contains %s is full (%v): free some space there, and try again; a new log file needs 8 MiB",
		e.Dir, e.Err)
}

// NoRoom reports whether err was caused by a full disk, a disk quota or a file size limit.
func NoRoom(err error) bool { return NoSpace(err) || errors.Is(err, syscall.EFBIG) }

// ExplainNoRoom adds advice to err, the error from a write in dir, if the write ran out of room
// (see NoRoom). It does so by wrapping err in a *NoRoomError. An error that has another cause or is
// already wrapped is returned unchanged.
func ExplainNoRoom(dir string, err error) error {
	if _, explained := errors.AsType[*NoRoomError](err); explained || !NoRoom(err) {
		return err
	}
	return &NoRoomError{Dir: dir, Err: err}
}
