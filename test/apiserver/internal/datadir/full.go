// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"errors"
	"fmt"
	"syscall"
)

// NoRoomError says that a file could not be written for lack of room.
type NoRoomError struct {
	Dir string
	Err error
}

func (e *NoRoomError) Unwrap() error { return e.Err }

func (e *NoRoomError) Error() string {
	if errors.Is(e.Err, syscall.EFBIG) {
		return fmt.Sprintf("a file in %s would exceed the limit for file sizes (%v): raise that limit (ulimit -f), and try again",
			e.Dir, e.Err)
	}
	return fmt.Sprintf("the disk of %s is full (%v): free some space there, and try again; a new log file needs 8 MiB", e.Dir, e.Err)
}

// NoRoom reports whether a write has failed because of a full disk, a quota or a limit for file sizes.
func NoRoom(err error) bool { return NoSpace(err) || errors.Is(err, syscall.EFBIG) }

// ExplainNoRoom returns a *NoRoomError if a write into dir has failed for lack of room, and
// otherwise err.
func ExplainNoRoom(dir string, err error) error {
	if _, explained := errors.AsType[*NoRoomError](err); explained || !NoRoom(err) {
		return err
	}
	return &NoRoomError{Dir: dir, Err: err}
}
