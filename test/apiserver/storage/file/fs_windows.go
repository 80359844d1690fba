// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

const noFollow = 0

// Windows cannot sync a folder. After a power cut, new files may be missing there.
func syncDir(func(string) (*os.File, error), string) error { return nil }

// The lock covers a byte far after the process id, because others cannot read a locked byte.
var lockPlace = windows.Overlapped{OffsetHigh: 1}

func lockFile(f *os.File) error {
	place := lockPlace
	err := windows.LockFileEx(windows.Handle(f.Fd()),
		windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, &place)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return errLocked
	}
	return err
}
