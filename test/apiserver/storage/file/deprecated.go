// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/apiserver/internal/datadir"
)

// ErrReadOnly is wrapped by the errors of all writes to a store with Options.ReadOnly.
//
// Deprecated: So is that option.
var ErrReadOnly = errors.New("the store is open for reading only")

// Mode returns the mode in which the store was opened.
//
// Deprecated: Use the Options that were passed to Open.
func (s *Store) Mode() Mode { return s.opts.Mode }

// Size returns the number of keys and the number of bytes in their values.
//
// Deprecated: Use [Storage.Stats].
func (s *Store) Size() (keys int, bytes int64) {
	x := s.Snapshot().index
	return x.tree.Len(), x.bytes
}

// Range returns the first limit keys with a prefix (0 means all), the number of all of them, and the revision of the store.
//
// Deprecated: Use [Storage.GetList].
func (s *Store) Range(prefix string, limit int) (kvs []*KV, count int, rev int64) {
	now := s.Snapshot()
	now.index.ascend(prefix, "", func(v *version) bool {
		if count++; limit == 0 || count <= limit {
			kvs = append(kvs, kvOf(v))
		}
		return true
	})
	return kvs, count, now.rev
}

// Verify returns an error if the store is inconsistent. Writers wait meanwhile.
//
// Deprecated: Only tests of the store itself need it.
func (s *Store) Verify() error { return s.verify() }

func (s *Store) verifyIfAsked() error {
	if !s.opts.Check {
		return nil
	}
	return s.verify()
}

// readFolder is openFolder for Options.ReadOnly. A corrupt store has the state before the damage, which Failure describes.
func (s *Store) readFolder() (err error) {
	r := recovery{store: s, fs: s.opts.FS, dir: s.opts.Dir}
	if s.lock, err = lockUnchanged(r.fs, r.dir); err != nil {
		return fmt.Errorf("data folder: %w", err)
	}
	s.log = &log{}
	if r.files, err = listFiles(r.fs, r.dir); err != nil || len(r.files.segments)+len(r.files.snapshots) == 0 {
		return err
	}
	if err = r.loadSnapshot(); err == nil {
		err = r.replay()
	}
	if _, corrupt := errors.AsType[*CorruptError](err); corrupt {
		s.fail(err)
		return nil
	}
	return err
}

// lockUnchanged locks a folder without writing to it. The result is nil if it has no lock file: then no store uses it.
func lockUnchanged(fs FS, dir string) (io.Closer, error) {
	if fs != OS() {
		return fs.Lock(dir)
	}
	f, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDONLY|noFollow, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if lockFile(f) != nil {
		_ = f.Close()
		return fs.Lock(dir) // its error names the other process
	}
	return f, nil
}

// Report is what Check has found in a data folder, or what Repair has written.
//
// Deprecated: Use the error of [Open], and [Store.Notes].
type Report struct {
	Dir             string
	Revision        int64
	CompactRevision int64
	Keys            int
	Bytes           int64    // in values
	Segments        int      // files of the log
	Snapshots       int      // files
	Notes           []string // damage that needs no action
	Problems        []string // what is corrupt
	// DroppedWrites is the number of complete writes after the damage, which Repair has left out. It is a lower bound, even
	// if it is 0: writes in a damaged or missing part cannot be counted. Notes says if there is such a part.
	DroppedWrites int
}

// Check reads all files of the store in dir and changes none. Damage is in the report. An error means that the folder cannot
// be read at all, for example because it is in use.
//
// Deprecated: [Open] checks all files that the store needs.
func Check(dir string) (Report, error) {
	s, files, err := inspect(dir)
	if err != nil {
		return Report{}, fmt.Errorf("check: %w", err)
	}
	r := Report{Dir: dir, Revision: s.rev, CompactRevision: s.history.compacted, Notes: s.notes,
		Segments: len(files.segments), Snapshots: len(files.snapshots)}
	r.Keys, r.Bytes = s.Size()
	add := func(rev int64, err error) {
		switch {
		case err == nil:
		case s.rev-rev >= repairGap:
			r.Notes = append(r.Notes, "a file from before a repair is damaged, and is not needed")
		default:
			r.Problems = append(r.Problems, describeDamage(err))
		}
	}
	add(s.rev, s.Failure())
	add(s.rev, s.verify())
	for _, rev := range files.snapshots {
		_, err := readSnapshot(OS(), filepath.Join(dir, snapshotName(rev)), func(*version) error { return nil })
		add(int64(rev), err)
	}
	// Open has read the last segment, and the one that it failed at.
	failure, failed := errors.AsType[*CorruptError](s.Failure())
	for i := range len(files.segments) - 1 {
		if name := filepath.Join(dir, segmentName(files.segments[i])); !failed || name != failure.File {
			add(checkSegment(name))
		}
	}
	return r, s.Close()
}

// inspect opens a store for reading, and lists its files.
func inspect(dir string) (*Store, files, error) {
	s, err := Open(Options{Dir: dir, ReadOnly: true})
	if err != nil {
		return nil, files{}, err
	}
	found, err := listFiles(OS(), dir)
	if err != nil {
		return nil, files{}, errors.Join(err, s.Close())
	}
	return s, found, nil
}

// checkSegment reads all frames of a segment that is not the last one. It returns the revision at which that begins.
func checkSegment(name string) (int64, error) {
	f, err := OS().Open(name, false)
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }()
	head, err := readFileHeader(f, name, segmentMagic)
	if err != nil {
		return 0, err
	}
	r := frameReader{file: f, offset: fileHeaderSize, seed: head.id.seed(), previous: head.sum}
	for r.size, err = f.Size(); err == nil; {
		_, err = r.next()
	}
	if errors.Is(err, io.EOF) {
		return head.rev, nil
	}
	return head.rev, &CorruptError{File: name, Offset: r.offset, Reason: err.Error()}
}

// Repair writes the state that the store in dir had before its damage to the folder out, which must be outside dir and must
// not contain a store. If writes are lost, the new revision is above all of them. Watches have to start again. Nothing in dir
// is changed. After an error, it removes what it has written, so that it can be repeated.
//
// Deprecated: Open a copy of the folder with Options.Repair.
func Repair(dir, out string) (Report, error) {
	if out == "" {
		return Report{}, errors.New("repair: name a new folder")
	}
	s, files, err := inspect(dir)
	if err != nil {
		return Report{}, fmt.Errorf("repair: %w", err)
	}
	defer func() { _ = s.Close() }() // it has written nothing
	rev, dropped := s.rev, 0
	if damage, ok := errors.AsType[*CorruptError](s.Failure()); ok {
		s.note("%s. An unknown number of writes is lost there, and what was written later is left out", describeDamage(damage))
		if rev, dropped, err = s.lostWrites(files); err != nil {
			return Report{}, fmt.Errorf("repair: %w", err)
		}
		rev += repairGap
	}
	r, err := s.copyTo(filepath.Clean(out), rev)
	if err != nil {
		return Report{}, fmt.Errorf("repair: %w", datadir.ExplainNoRoom(out, err))
	}
	r.Dir, r.Notes, r.DroppedWrites = out, s.notes, dropped
	return r, nil
}

// lostWrites returns the highest revision in the files, and the number of complete writes that the store could not load.
func (s *Store) lostWrites(files files) (last int64, count int, err error) {
	last = s.rev
	for _, rev := range files.snapshots {
		last = max(last, int64(rev))
	}
	for _, seq := range files.segments {
		f, err := OS().Open(filepath.Join(s.opts.Dir, segmentName(seq)), false)
		if err != nil {
			return 0, 0, err
		}
		data, err := io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64))
		if err := errors.Join(err, f.Close()); err != nil {
			return 0, 0, err
		}
		id := s.log.id
		if id == (storeID{}) && len(data) >= fileHeaderSize {
			id = storeID(data[16:32]) // no header was loaded, but this part of one may be intact
		}
		scanFrames(data, id.seed(), func(f frame) bool {
			if f.kind == frameWrites && f.rev > s.rev {
				last, count = max(last, f.rev+int64(f.count)-1), count+int(f.count)
			}
			return true
		})
	}
	return last, count, nil
}

// copyTo calls createCopy if dir is a place for a new store. After an error it leaves no empty folder that it has created.
func (s *Store) copyTo(dir string, rev int64) (Report, error) {
	var missing []string
	existing := dir
	for ; existing != filepath.Dir(existing); existing = filepath.Dir(existing) {
		if _, err := os.Lstat(existing); err == nil {
			break
		}
		missing = append(missing, existing)
	}
	if within(existing, s.opts.Dir) {
		return Report{}, fmt.Errorf("%s would change the data folder %s: name a new folder outside it", dir, s.opts.Dir)
	}
	r, err := s.createCopy(dir, rev)
	if err != nil {
		for _, name := range missing {
			_ = os.Remove(name)
		}
	}
	return r, err
}

// within reports whether the folder path is dir or is below it. It lets the system resolve "..", because of symbolic links.
func within(path, dir string) bool {
	target, err := os.Stat(dir)
	if err != nil {
		return false
	}
	for child := os.FileInfo(nil); ; path += string(filepath.Separator) + ".." {
		info, err := os.Stat(path)
		if err != nil || os.SameFile(info, child) {
			return false
		}
		if os.SameFile(info, target) {
			return true
		}
		child = info
	}
}

// createCopy creates a store in dir, which must not have one, and checks it. After an error, dir
// has no store again.
func (s *Store) createCopy(dir string, rev int64) (r Report, err error) {
	fs := OS()
	if err := fs.MkdirAll(dir); err != nil {
		return r, err
	}
	found, err := listFiles(fs, dir)
	if err != nil {
		return r, err
	}
	if len(found.segments)+len(found.snapshots) > 0 {
		return r, fmt.Errorf("folder %s holds a store already: name a new one", dir)
	}
	l := &log{fs: fs, dir: dir, maxFrame: maxFrameBytes}
	if _, err := rand.Read(l.id[:]); err != nil {
		return r, err
	}

	if err = s.writeCopy(l, rev); err == nil {
		r, err = Check(dir)
	}
	if err == nil && len(r.Problems) > 0 {
		err = fmt.Errorf("the copy is damaged, try another disk: %s", r.Problems[0])
	}
	if err != nil {
		removeIfOf(l.id, filepath.Join(dir, segmentName(1)), segmentMagic)
		removeIfOf(l.id, filepath.Join(dir, snapshotName(uint64(rev))), snapshotMagic)
	}
	return r, err
}

// writeCopy begins a new log with the content of s, at revision rev and without history.
func (s *Store) writeCopy(l *log, rev int64) error {
	job := snapshotJob{store: &Store{opts: Options{FS: l.fs, Dir: l.dir}, log: l, ctx: s.ctx}, view: view{index: s.index, rev: rev}}
	if err := job.save(); err != nil {
		return err
	}
	if err := l.beginSegment(rev); err != nil {
		return err
	}
	return errors.Join(l.close(true, rev, s.now().UnixNano()), syncParents(l.fs, l.dir))
}

// removeIfOf removes a file if its header has this id. A repair does not lock its target, so the
// name alone does not show who has written a file.
func removeIfOf(id storeID, name, magic string) {
	f, err := OS().Open(name, false)
	if err != nil {
		return
	}
	head, err := readFileHeader(f, name, magic)
	if errors.Join(err, f.Close()) == nil && head.id == id {
		_ = os.Remove(name) // the next repair names a store that is left
	}
}
