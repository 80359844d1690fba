// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package private

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

const noFollow = syscall.O_NOFOLLOW | syscall.O_CLOEXEC

// checkOwner refuses files of other users, who could have written anything into them. Checking the mode is not enough, because root
// can access all files.
func checkOwner(path string, info fs.FileInfo) error {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if user := os.Geteuid(); ok && int(stat.Uid) != user {
		return fmt.Errorf("%s belongs to user %d, and this program runs as user %d: run it as the owner, change the owner if you "+
			"trust the content, or use another path", path, stat.Uid, user)
	}
	return nil
}

// syncDir writes the entries of a folder to disk.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := dir.Sync(); !errors.Is(err, syscall.EINVAL) { // some file systems do not support it
		return err
	}
	return nil
}
