// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"os"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/apiserver/internal/datadir"
)

// lockedDir is the fileSystem through which a store accesses its directory on disk. It keeps the store from
// touching another store's files if the directory is renamed and a new one takes its place. To that
// end, it accesses files by base name through an open directory handle, instead of by path. As a
// result, a store keeps working when its directory is renamed.
//
// The handle alone is not enough, because another store can lock the same directory if the lock
// file is deleted. lockedDir therefore checks the lock file before opening or changing anything.
type lockedDir struct {
	osFS
	root *os.Root
	lock *os.File
}

// lockDir locks a directory until the result is closed.
func lockDir(dir string) (*lockedDir, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	lock, err := openLock(dir)
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return &lockedDir{root: root, lock: lock}, nil
}

func (d *lockedDir) Close() error { return errors.Join(d.lock.Close(), d.root.Close()) }

// checkLock returns a *datadir.LostError if the lock file was deleted or replaced, in which case it
// no longer keeps other stores out.
func (d *lockedDir) checkLock() error { return d.checkFile(lockName, d.lock) }

// checkFile returns a *datadir.LostError if name was deleted or replaced, and so no longer refers
// to the open file. Other errors don't prove a loss, so it leaves them for the next operation to
// report.
func (d *lockedDir) checkFile(name string, file *os.File) error {
	name = filepath.Base(name)
	fileInfo, err := file.Stat()
	if err != nil {
		return nil
	}

	entryInfo, err := d.root.Lstat(name)
	deleted := errors.Is(err, iofs.ErrNotExist)
	replaced := err == nil && !os.SameFile(fileInfo, entryInfo)
	if deleted || replaced {
		return &datadir.LostError{Dir: d.root.Name(), File: name}
	}
	return nil
}

// use checks that the lock still holds, and then runs operation.
func (d *lockedDir) use(operation func() error) error {
	if err := d.checkLock(); err != nil {
		return err
	}
	if err := operation(); err != nil {
		return fmt.Errorf("%s: %w", d.root.Name(), err) // the errors of os.Root lack the directory
	}
	return nil
}

func (d *lockedDir) open(name string, flag int) (file *os.File, err error) {
	err = d.use(func() error {
		// Reject symbolic links here, because os.Root follows those that stay inside the directory.
		if info, err := d.root.Lstat(name); err == nil && info.Mode()&iofs.ModeSymlink != 0 {
			return fmt.Errorf("%s is a symbolic link: replace it with a regular file", name)
		}
		file, err = d.root.OpenFile(name, flag, 0o600)
		return err
	})
	return file, err
}

func (d *lockedDir) Create(name string) (openFile, error) {
	return asFile(d.open(filepath.Base(name), os.O_RDWR|os.O_CREATE|os.O_EXCL))
}

func (d *lockedDir) Open(name string, write bool) (openFile, error) {
	return asFile(d.open(filepath.Base(name), openFlag(write)))
}

func (d *lockedDir) Names(string) (names []string, err error) {
	err = d.use(func() error {
		names, err = entryNames(iofs.ReadDir(d.root.FS(), "."))
		return err
	})
	return names, err
}

func (d *lockedDir) Rename(from, to string) error {
	return d.use(func() error { return d.root.Rename(filepath.Base(from), filepath.Base(to)) })
}

func (d *lockedDir) Remove(name string) error {
	return d.use(func() error { return d.root.Remove(filepath.Base(name)) })
}

func (d *lockedDir) SyncDir(dir string) error {
	if dir != d.root.Name() {
		// The parents of a newly created directory are synced too, and lie outside d.root.
		return d.osFS.SyncDir(dir)
	}
	return d.use(func() error { return syncDir(d.root.Open, ".") })
}

// lockFolder locks the data directory. It returns the fileSystem that the store must use from then on, and
// a Closer that releases the lock. Only the real file system is replaced with a lockedDir.
func lockFolder(fs fileSystem, dir string) (fileSystem, io.Closer, error) {
	if fs != (osFS{}) {
		lock, err := fs.Lock(dir)
		return fs, lock, err
	}

	locked, err := lockDir(dir)
	if err != nil {
		return fs, nil, err
	}
	return locked, locked, nil
}
