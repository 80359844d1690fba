// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// memFS is a simulated file system. It distinguishes data in the system's cache from data on the disk, so that it can simulate
// a kill and a power cut. Its calls can be made to fail.
type memFS struct {
	mu      sync.Mutex
	names   map[string]*memFile // as processes see them
	kept    map[string]*memFile // as the disk has them: the entries of the last SyncDir
	moves   []move              // since then
	entered bool                // whether the disk has the folder's entry in its parent
	calls   int
	// fail, if set, is called before each call that changes or syncs something. If short is true, a write is made in part.
	fail func(call int, what, name string) (err error, short bool)
	held bool
}

// memFile is a file. Processes read data; synced is what is on the disk.
type memFile struct {
	data    []byte
	synced  []byte
	pending []diskChange // since the last sync, in order
}

const sectorSize = 512

// diskChange is a change that may or may not be on the disk yet: the content of a sector or, without data, the size of the
// file.
type diskChange struct {
	data []byte
	at   int64 // of the sector, or the size
}

func (c diskChange) apply(b []byte) []byte {
	if c.data == nil {
		return resize(b, c.at)
	}
	if c.at < int64(len(b)) {
		copy(b[c.at:], c.data)
	}
	return b
}

// dirty marks the sectors between two offsets as changed since the last sync.
func (f *memFile) dirty(from, to int64) {
	for at := from / sectorSize * sectorSize; at < to; at += sectorSize {
		sector := make([]byte, sectorSize)
		copy(sector, f.data[at:])
		f.pending = append(f.pending, diskChange{data: sector, at: at})
	}
}

func (f *memFile) setSize(size int64) {
	shrinks := size < int64(len(f.data))
	f.data = resize(f.data, size)
	f.pending = append(f.pending, diskChange{at: size})
	if shrinks && size%sectorSize != 0 {
		f.dirty(size, size+1) // the system fills the rest of the last sector with zeroes
	}
}

func (f *memFile) sync() {
	for _, c := range f.pending {
		f.synced = c.apply(f.synced)
	}
	f.pending = nil
}

// cut returns what may be left of the file after a power cut. Each sector has the content of some moment since the last sync.
// Changes of the size are journaled: if one is missing, so are all later ones.
func (f *memFile) cut(rng *rand.Rand) []byte {
	data := slices.Clone(f.synced)
	all, none := rng.Intn(4) == 0, rng.Intn(4) == 0
	lost := make(map[int64]bool) // by sector; -1 stands for the size
	for _, c := range f.pending {
		what := c.at
		if c.data == nil {
			what = -1
		}
		if !all && (none || lost[what] || rng.Intn(2) == 0) {
			lost[what] = true
			continue
		}
		data = c.apply(data)
	}
	return data
}

// move is a change of a folder: to is empty for a removal, from is empty for a creation.
type move struct {
	from, to string
	file     *memFile
}

func newMemFS() *memFS {
	return &memFS{names: make(map[string]*memFile), kept: make(map[string]*memFile)}
}

// step is called without the lock, so that fail may use the file system.
func (m *memFS) step(what, name string) (error, bool) {
	m.mu.Lock()
	m.calls++
	call, fail := m.calls, m.fail
	m.mu.Unlock()
	if fail == nil {
		return nil, false
	}
	err, short := fail(call, what, name)
	if err != nil {
		err = fmt.Errorf("%s %s: %w", what, filepath.Base(name), err)
	}
	return err, short
}

func (m *memFS) MkdirAll(string) error { return nil }

func (m *memFS) Create(name string) (openFile, error) {
	if err, _ := m.step("create", name); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.names[name] != nil {
		return nil, fs.ErrExist
	}
	f := &memFile{}
	m.names[name] = f
	m.moves = append(m.moves, move{to: name, file: f})
	return &memHandle{fs: m, file: f, name: name}, nil
}

func (m *memFS) Open(name string, _ bool) (openFile, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.names[name] == nil {
		return nil, fs.ErrNotExist
	}
	return &memHandle{fs: m, file: m.names[name], name: name}, nil
}

func (m *memFS) Names(string) ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var names []string
	for name := range m.names {
		names = append(names, filepath.Base(name))
	}
	slices.Sort(names)
	return names, nil
}

func (m *memFS) Rename(from, to string) error {
	if err, _ := m.step("rename", from); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.names[from]
	if f == nil {
		return fs.ErrNotExist
	}
	delete(m.names, from)
	m.names[to] = f
	m.moves = append(m.moves, move{from: from, to: to, file: f})
	return nil
}

func (m *memFS) Remove(name string) error {
	if err, _ := m.step("remove", name); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.names[name] == nil {
		return fs.ErrNotExist
	}
	delete(m.names, name)
	m.moves = append(m.moves, move{from: name})
	return nil
}

func (m *memFS) SyncDir(dir string) error {
	if err, _ := m.step("syncdir", ""); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if dir == "/" {
		m.entered = true
		return nil
	}
	m.kept = maps.Clone(m.names)
	m.moves = nil
	return nil
}

func (m *memFS) Lock(dir string) (io.Closer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.held {
		return nil, &InUseError{Dir: dir}
	}
	m.held = true
	return m, nil
}

// Close unlocks the folder.
func (m *memFS) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.held = false
	return nil
}

// killed returns the file system after a kill: it has everything that was written, but some of that is only in the system's
// cache.
func (m *memFS) killed() *memFS {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := newMemFS()
	next.entered = m.entered
	copies := make(map[*memFile]*memFile)
	copyOf := func(f *memFile) *memFile {
		if f != nil && copies[f] == nil {
			copies[f] = &memFile{data: slices.Clone(f.data), synced: slices.Clone(f.synced), pending: slices.Clone(f.pending)}
		}
		return copies[f]
	}
	for name, f := range m.names {
		next.names[name] = copyOf(f)
	}
	for name, f := range m.kept {
		next.kept[name] = copyOf(f)
	}
	for _, mv := range m.moves {
		next.moves = append(next.moves, move{mv.from, mv.to, copyOf(mv.file)})
	}
	return next
}

// powerCut returns the file system after a power cut: it has what was synced, and a random part of the rest.
func (m *memFS) powerCut(rng *rand.Rand) *memFS {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := newMemFS()
	if !m.entered && rng.Intn(2) == 0 {
		return next
	}
	next.entered = true
	names := maps.Clone(m.kept)
	reordered := rng.Intn(2) == 0
	for _, mv := range m.moves[:rng.Intn(len(m.moves)+1)] {
		if reordered && rng.Intn(2) == 0 {
			continue
		}
		if mv.from != "" {
			delete(names, mv.from)
		}
		if mv.to != "" {
			names[mv.to] = mv.file
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) { // in order, so that a seed gives the same disk again
		data := names[name].cut(rng)
		c := &memFile{data: data, synced: slices.Clone(data)}
		next.names[name], next.kept[name] = c, c
	}
	return next
}

func resize(b []byte, size int64) []byte {
	if int64(len(b)) >= size {
		return b[:size:size]
	}
	return append(b, make([]byte, size-int64(len(b)))...)
}

// only returns the files whose name starts with prefix, in order.
func (m *memFS) only(prefix string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var names []string
	for name := range m.names {
		if strings.HasPrefix(filepath.Base(name), prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

type memHandle struct {
	fs   *memFS
	file *memFile
	name string
}

func (h *memHandle) ReadAt(b []byte, at int64) (int, error) {
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	if at >= int64(len(h.file.data)) {
		return 0, io.EOF
	}
	n := copy(b, h.file.data[at:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (h *memHandle) WriteAt(b []byte, at int64) (int, error) {
	err, short := h.fs.step("write", h.name)
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	if err != nil && !short {
		return 0, err
	}
	if short {
		b = b[:len(b)/2]
	}
	end := at + int64(len(b))
	if int64(len(h.file.data)) < end {
		h.file.setSize(end)
	}
	copy(h.file.data[at:], b)
	h.file.dirty(at, end)
	if err != nil {
		return 0, err // os.File.WriteAt does not count the bytes of a write that has failed half-way
	}
	return len(b), nil
}

func (h *memHandle) Close() error { return nil }

func (h *memHandle) Size() (int64, error) {
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	return int64(len(h.file.data)), nil
}

func (h *memHandle) Sync() error {
	err, _ := h.fs.step("sync", h.name)
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	if err != nil {
		// What a kernel does after a failed fsync: it forgets that there was data to write, and readers still get that
		// data as long as it is cached.
		h.file.pending = slices.DeleteFunc(h.file.pending, func(c diskChange) bool { return c.data != nil })
		return err
	}
	h.file.sync()
	return nil
}

func (h *memHandle) Truncate(size int64) error {
	if err, _ := h.fs.step("truncate", h.name); err != nil {
		return err
	}
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	h.file.setSize(size)
	return nil
}

func (h *memHandle) Reserve(size int64) error {
	if err, _ := h.fs.step("reserve", h.name); err != nil {
		return err
	}
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	// Much less than on a real disk, so that tests are fast.
	const most = 4 << 10
	if size = min(size, int64(len(h.file.data))+most); int64(len(h.file.data)) < size {
		h.file.setSize(size)
	}
	return nil
}

var errDevice = errors.New("input/output error")
