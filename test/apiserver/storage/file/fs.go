// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import "io"

// fileSystem is the file system that a store uses. Tests replace it to simulate failures.
type fileSystem interface {
	// MkdirAll creates the folder and its missing parents, for the owner only.
	MkdirAll(dir string) error
	// Create creates a file that must not exist, for the owner only, and opens it for reading and writing.
	Create(name string) (openFile, error)
	// Open opens a file for reading and, if write is set, for writing. It does not follow a symbolic link.
	Open(name string, write bool) (openFile, error)
	// Names returns the names of the files in a folder, sorted.
	Names(dir string) ([]string, error)
	// Rename renames a file and replaces an existing one atomically.
	Rename(from, to string) error
	// Remove deletes a file.
	Remove(name string) error
	// SyncDir makes the creation, renaming and removal of files in the folder durable.
	SyncDir(dir string) error
	// Lock locks the folder until the result is closed or the process ends. If it is locked already, Lock returns an
	// *InUseError at once.
	Lock(dir string) (io.Closer, error)
}

// openFile is a file that a fileSystem has opened.
type openFile interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size returns the file's length in bytes.
	Size() (int64, error)
	// Sync makes what was written durable.
	Sync() error
	// Truncate sets the file's length.
	Truncate(size int64) error
	// Reserve extends the file with zeroes to size and allocates the disk space, so that later writes cannot run out of
	// it. It does nothing on systems that do not support that.
	Reserve(size int64) error
}
