// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package draft lets a command change several files as one transaction. It collects the changes to
// a directory in memory, writes them to disk together, and rolls them back after a failure.
//
// File names are slash-separated and relative to the directory. Callers always see text with LF
// line endings and no byte order mark. When a file is written back, its original line endings and
// byte order mark are restored.
package draft

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// A Draft is a directory together with pending changes. Its methods show the files as they will be
// once the changes are written.
type Draft struct {
	Dir string

	written map[string][]byte
	removed map[string]bool

	// seen holds each file's content on disk when the draft first read or changed it, or nil if the
	// file was missing. Commit uses it to notice edits that someone else has made since.
	seen map[string][]byte

	// models maps a copied file to the source whose line endings it inherits. See SaveLike.
	models map[string]string
}

// New returns an empty draft of dir, which need not exist.
func New(dir string) *Draft {
	return &Draft{
		Dir:     dir,
		written: map[string][]byte{},
		removed: map[string]bool{},
		seen:    map[string][]byte{},
		models:  map[string]string{},
	}
}

func (d *Draft) onDisk(name string) string { return filepath.Join(d.Dir, filepath.FromSlash(name)) }

// original returns a file's content on disk as the draft first saw it.
func (d *Draft) original(name string) ([]byte, error) {
	if text := d.seen[name]; text != nil {
		return text, nil
	}

	text, err := os.ReadFile(d.onDisk(name))
	d.seen[name] = text
	if errors.Is(err, fs.ErrNotExist) {
		return nil, missingError(name)
	}
	return text, err
}

// A missingError is an fs.ErrNotExist for the file that it names.
type missingError string

func (e missingError) Error() string { return string(e) + " is missing" }
func (missingError) Unwrap() error   { return fs.ErrNotExist }

// Read returns a file's content, including pending changes. If the file is missing, the error
// matches fs.ErrNotExist.
func (d *Draft) Read(name string) ([]byte, error) {
	if text, ok := d.written[name]; ok {
		return slices.Clone(text), nil
	}
	if d.removed[name] {
		return nil, missingError(name)
	}

	text, err := d.original(name)
	return plain(text), err
}

// Has reports whether the draft writes name, or name is a file or directory on disk that the draft
// does not remove.
func (d *Draft) Has(name string) bool {
	if _, ok := d.written[name]; ok {
		return true
	}
	_, err := os.Stat(d.onDisk(name))
	return err == nil && !d.removed[name]
}

// Write sets a file's content. If the file on disk already has that content, it is not rewritten.
func (d *Draft) Write(name string, text []byte) {
	delete(d.removed, name)
	before, err := d.original(name)
	if err == nil && bytes.Equal(plain(before), plain(text)) {
		delete(d.written, name)
		return
	}
	d.written[name] = plain(text)
}

// Create is like Write, but fails if the file already exists.
func (d *Draft) Create(name string, text []byte) error {
	if d.Has(name) {
		return fmt.Errorf("%s already exists: move it away first", name)
	}
	d.Write(name, text)
	return nil
}

// SaveLike makes the new file name inherit the line endings and byte order mark of model, the file
// it was copied from. The draft must have read model by the time it writes its changes to disk.
func (d *Draft) SaveLike(name, model string) { d.models[name] = model }

// Remove removes a file, if there is one.
func (d *Draft) Remove(name string) {
	delete(d.written, name)
	_, err := d.original(name)
	if !errors.Is(err, fs.ErrNotExist) {
		d.removed[name] = true
	}
}

// Written returns the sorted names of the new and changed files.
func (d *Draft) Written() []string { return slices.Sorted(maps.Keys(d.written)) }

// Removed returns the sorted names of the removed files.
func (d *Draft) Removed() []string { return slices.Sorted(maps.Keys(d.removed)) }

// List returns the sorted names of the files directly in dir. A missing directory counts as empty.
func (d *Draft) List(dir string) ([]string, error) {
	return d.Walk(dir, func(string) bool { return true })
}

// Walk returns the files in and below dir, sorted. It leaves out the subdirectories for which skip
// returns true.
func (d *Draft) Walk(dir string, skip func(folder string) bool) ([]string, error) {
	entries, err := os.ReadDir(d.onDisk(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	// Collect the entries on disk. Symbolic links are followed to files, but not to directories.
	files, folders := map[string]bool{}, map[string]bool{}
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		info, err := os.Stat(d.onDisk(name))
		switch {
		case entry.IsDir():
			folders[name] = true
		case err == nil && info.Mode().IsRegular() && !d.removed[name]:
			files[name] = true
		}
	}

	// Add the files and subdirectories that so far exist only in the draft.
	for name := range d.written {
		if path.Dir(name) == dir {
			files[name] = true
		}
		for folder := path.Dir(name); folder != "."; folder = path.Dir(folder) {
			if path.Dir(folder) == dir {
				folders[folder] = true
			}
		}
	}

	names := slices.Collect(maps.Keys(files))
	for folder := range folders {
		if skip(folder) {
			continue
		}
		nestedNames, err := d.Walk(folder, skip)
		if err != nil {
			return nil, err
		}
		names = append(names, nestedNames...)
	}

	slices.Sort(names)
	return names, nil
}
