// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package draft keeps changes to a folder in memory, writes them, and takes them back.
//
// Names are relative to the folder, with slashes. Callers see text with plain line feeds and without a byte order mark. On disk, a file
// keeps the line endings and the mark that it had.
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

// A Draft is a folder with changes that are not written yet.
type Draft struct {
	Dir string

	written map[string][]byte
	removed map[string]bool
	seen    map[string][]byte // what was on disk when a file was first read or changed; nil if it was missing
	models  map[string]string // for a copy, the file whose line endings it gets
}

// New returns a draft without changes. dir need not exist.
func New(dir string) *Draft {
	return &Draft{Dir: dir, written: map[string][]byte{}, removed: map[string]bool{}, seen: map[string][]byte{}, models: map[string]string{}}
}

func (d *Draft) onDisk(name string) string { return filepath.Join(d.Dir, filepath.FromSlash(name)) }

// original returns a file as it was when the draft first looked at it.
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

type missingError string

func (e missingError) Error() string { return string(e) + " is missing" }
func (missingError) Unwrap() error   { return fs.ErrNotExist }

// Read returns a file as it will be. The error for a missing one is fs.ErrNotExist.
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

// Has reports whether there will be a file or folder of this name.
func (d *Draft) Has(name string) bool {
	if _, ok := d.written[name]; ok {
		return true
	}
	_, err := os.Stat(d.onDisk(name))
	return err == nil && !d.removed[name]
}

// Write gives a file this text. A file that has it already is not touched.
func (d *Draft) Write(name string, text []byte) {
	delete(d.removed, name)
	before, err := d.original(name)
	if err == nil && bytes.Equal(plain(before), plain(text)) {
		delete(d.written, name)
		return
	}
	d.written[name] = plain(text)
}

// Create writes a file that must be new.
func (d *Draft) Create(name string, text []byte) error {
	if d.Has(name) {
		return fmt.Errorf("%s exists already: move it away first", name)
	}
	d.Write(name, text)
	return nil
}

// SaveLike gives a new file the line endings and the byte order mark of the file that it was copied from.
func (d *Draft) SaveLike(name, model string) { d.models[name] = model }

// Remove removes a file, if there is one.
func (d *Draft) Remove(name string) {
	delete(d.written, name)
	_, err := d.original(name)
	if !errors.Is(err, fs.ErrNotExist) {
		d.removed[name] = true
	}
}

// Written returns the files that are new or changed, sorted.
func (d *Draft) Written() []string { return slices.Sorted(maps.Keys(d.written)) }

// Removed returns the files that are removed, sorted.
func (d *Draft) Removed() []string { return slices.Sorted(maps.Keys(d.removed)) }

// List returns the files that a folder will have, sorted. A missing folder has none.
func (d *Draft) List(dir string) ([]string, error) {
	return d.Walk(dir, func(string) bool { return true })
}

// Walk returns the files that will be in and below dir, sorted. It leaves out the folders below dir for which skip is true.
func (d *Draft) Walk(dir string, skip func(folder string) bool) ([]string, error) {
	entries, err := os.ReadDir(d.onDisk(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	files, folders := map[string]bool{}, map[string]bool{}
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		info, err := os.Stat(d.onDisk(name)) // follows a link
		switch {
		case entry.IsDir():
			folders[name] = true
		case err == nil && info.Mode().IsRegular() && !d.removed[name]:
			files[name] = true
		}
	}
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
		below, err := d.Walk(folder, skip)
		if err != nil {
			return nil, err
		}
		names = append(names, below...)
	}
	slices.Sort(names)
	return names, nil
}
