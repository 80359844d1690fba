// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/wherry-dev/wherry/test/apiserver/internal/datadir"
)

// osFS is the operating system's file system.
type osFS struct{}

func (osFS) MkdirAll(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := checkLocalDisk(dir); err != nil {
		return datadir.UnsuitableError{Err: err}
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if perm := info.Mode().Perm(); perm&0o077 != 0 {
		// The store contains secrets that are not encrypted. Chmod fails if the folder belongs to another user.
		if err := os.Chmod(dir, 0o700); err != nil {
			return datadir.UnsuitableError{Err: fmt.Errorf("other users can read folder %s (%#o): %w", dir, perm, err)}
		}
	}
	return nil
}

func (osFS) Create(name string) (openFile, error) {
	return asFile(os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|noFollow, 0o600))
}

func (osFS) Open(name string, write bool) (openFile, error) {
	return asFile(os.OpenFile(name, openFlag(write)|noFollow, 0))
}

func openFlag(write bool) int {
	if write {
		return os.O_RDWR
	}
	return os.O_RDONLY
}

func asFile(f *os.File, err error) (openFile, error) {
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (osFS) Names(dir string) ([]string, error) { return entryNames(os.ReadDir(dir)) }

func entryNames(entries []os.DirEntry, err error) ([]string, error) {
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func (osFS) Rename(from, to string) error { return os.Rename(from, to) }
func (osFS) Remove(name string) error     { return os.Remove(name) }
func (osFS) SyncDir(dir string) error     { return syncDir(os.Open, dir) }

// lockName is the name of the file that is locked while a store uses the folder. It contains the process id.
const lockName = "LOCK"

func (osFS) Lock(dir string) (io.Closer, error) {
	f, err := openLock(dir)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// openLock returns the lock file of a folder, locked.
func openLock(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE|noFollow, 0o600)
	if err != nil {
		return nil, err
	}
	if err := lockFile(f); err != nil {
		defer f.Close()
		if !errors.Is(err, errLocked) {
			return nil, fmt.Errorf("lock %s: %w", f.Name(), err)
		}
		text := make([]byte, 32)
		n, _ := f.ReadAt(text, 0)
		pid, _ := strconv.Atoi(strings.TrimSpace(string(text[:n])))
		return nil, &InUseError{Dir: dir, PID: pid}
	}
	if err := f.Truncate(0); err != nil {
		f.Close()
		return nil, err
	}
	if _, err := f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// errLocked is returned by lockFile if the file is locked already.
var errLocked = errors.New("locked")

type osFile struct{ *os.File }

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f osFile) Sync() error              { return dataSync(f.File) }
func (f osFile) Reserve(size int64) error { return reserve(f.File, size) }
