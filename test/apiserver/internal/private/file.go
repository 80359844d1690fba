// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package private

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/wherry-dev/wherry/test/apiserver/internal/datadir"
)

const (
	fileMode = 0o600
	dirMode  = 0o700
	// maxFile is the maximum size of a file for ReadFile. Our files are much smaller.
	maxFile = 1 << 20
)

// Dir creates a folder with mode 0700 and its missing parents. An existing folder must belong to this user, and others must not be
// able to write to it, because they could replace our files. If only its group can write to it, as under umask 002, and all its
// entries belong to this user, Dir takes that permission away.
func Dir(path string) error {
	if err := os.MkdirAll(path, dirMode); datadir.NoRoom(err) {
		return datadir.ExplainNoRoom(path, err)
	} else if err != nil {
		return fmt.Errorf("cannot create the folder %s (%w): use another one", path, bare(err))
	}
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("cannot read the folder %s: %w", path, bare(err))
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a folder: use another path", path)
	}
	if err := checkOwner(path, info); err != nil {
		return err
	}
	if unixModes() && info.Mode().Perm()&0o022 != 0 && !revokeGroupWrite(path, info.Mode()) {
		return fmt.Errorf("other users can write to the folder %s (mode %04o): chmod 700 it, or use another one", path,
			info.Mode().Perm())
	}
	probe, err := create(filepath.Join(path, ".probe"))
	if datadir.NoRoom(err) {
		return datadir.ExplainNoRoom(path, bare(err))
	}
	if err != nil {
		return fmt.Errorf("cannot write to the folder %s (%w): make it writable for this user, or use another one", path,
			bare(err))
	}
	_ = probe.Close()
	if err := os.Remove(probe.Name()); err != nil {
		return fmt.Errorf("cannot remove files from the folder %s: %w", path, bare(err))
	}
	return nil
}

// revokeGroupWrite reports whether it has made the owner the only one who can write to a directory.
// It leaves a directory alone that is really shared: open to all, or with files of other users.
func revokeGroupWrite(path string, mode fs.FileMode) bool {
	if mode&0o002 != 0 || !ownsEntries(path) {
		return false
	}
	if err := os.Chmod(path, mode&^0o020); err != nil {
		return false
	}
	// Some file systems ignore chmod, and the group could add a file until now.
	info, err := os.Stat(path)
	return err == nil && info.Mode()&0o022 == 0 && ownsEntries(path)
}

// ownsEntries reports whether all entries of a directory belong to this user.
func ownsEntries(path string) bool {
	entries, err := os.ReadDir(path)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && checkOwner(entry.Name(), info) != nil {
			return false
		}
	}
	return err == nil
}

// ReadFile returns the content of a file that only its owner can read. It refuses symbolic links, other special files, files of
// other users, and files that others can read. If there is no file, the error is fs.ErrNotExist.
func ReadFile(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|noFollow, 0)
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		return nil, fmt.Errorf("cannot open %s (symbolic links are not followed): %w", path, bare(err))
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read %s: %w", path, bare(err))
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a plain file: move it away", path)
	case checkOwner(path, info) != nil:
		return nil, checkOwner(path, info)
	case unixModes() && info.Mode().Perm()&0o077 != 0:
		err := fmt.Errorf("other users can read %s (mode %04o): chmod 600 it if you trust it, or move it away", path,
			info.Mode().Perm())
		return nil, datadir.UnsuitableError{Err: err}
	case info.Size() > maxFile:
		return nil, fmt.Errorf("%s is too large (%d bytes): move it away", path, info.Size())
	}
	data, err := io.ReadAll(io.LimitReader(f, maxFile))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, bare(err))
	}
	return data, nil
}

// WriteFile writes a file with mode 0600 atomically: it writes a new file in the same folder and renames it. It replaces a symbolic
// link instead of following it. When it returns, the data is on disk.
func WriteFile(path string, data []byte) error {
	f, err := create(path)
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, datadir.ExplainNoRoom(filepath.Dir(path), bare(err)))
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	if e := f.Close(); err == nil {
		err = e
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err == nil {
		err = syncDir(filepath.Dir(path))
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return fmt.Errorf("cannot write %s: %w", path, datadir.ExplainNoRoom(filepath.Dir(path), bare(err)))
	}
	return nil
}

// create creates a new file whose name is path with a random suffix.
func create(path string) (*os.File, error) {
	var suffix [8]byte
	if _, err := rand.Read(suffix[:]); err != nil {
		return nil, err
	}
	return os.OpenFile(path+"."+hex.EncodeToString(suffix[:]), os.O_WRONLY|os.O_CREATE|os.O_EXCL|noFollow, fileMode)
}

// bare removes the operation and the path from an error of package os, because our messages already contain them.
func bare(err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	if l, ok := errors.AsType[*os.LinkError](err); ok {
		return l.Err
	}
	return err
}

// unixModes reports whether the system has Unix permissions.
func unixModes() bool { return runtime.GOOS != "windows" }
