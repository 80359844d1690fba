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

// errReadOnly is wrapped by the error from any write to a store opened with Options.readOnly.
var errReadOnly = errors.New("the store is read-only")

func (s *Store) verifyIfAsked() error {
	if !s.opts.selfCheck {
		return nil
	}
	return s.verify()
}

// readFolder is the Options.readOnly counterpart of openFolder: it loads the store without writing
// anything. Corruption is not an error here. Instead, the store holds the state from before the
// damage, and Failure describes the damage.
func (s *Store) readFolder() (err error) {
	r := recovery{store: s, fs: s.opts.fs, dir: s.opts.Dir}
	if s.lock, err = lockUnchanged(r.fs, r.dir); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}

	s.log = &log{}
	if r.files, err = listFiles(r.fs, r.dir); err != nil || len(r.files.segments)+len(r.files.snapshots) == 0 {
		return err
	}

	err = r.load()
	if _, corrupt := errors.AsType[*CorruptError](err); corrupt {
		s.fail(err)
		return nil
	}
	return err
}

// lockUnchanged locks dir without writing to it. It returns a nil Closer if dir has no lock file,
// which means that no store is using it.
func lockUnchanged(fs fileSystem, dir string) (io.Closer, error) {
	if fs != (osFS{}) {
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
		// Retry with a regular lock, whose error names the process that holds it.
		return fs.Lock(dir)
	}
	return f, nil
}

// Report describes what Check found in a data directory, or what Repair wrote.
type Report struct {
	Dir             string
	Revision        int64
	CompactRevision int64
	Keys            int
	Bytes           int64    // the total size of the values
	Segments        int      // the number of log files
	Snapshots       int      // the number of snapshot files
	Notes           []string // damage that needs no action
	Problems        []string // descriptions of what is corrupt

	// DroppedWrites is the number of complete writes that Repair discarded because they came after
	// the damage. It is only a lower bound, even when 0, because writes in a damaged or missing
	// part cannot be counted. Notes mentions any such part.
	DroppedWrites int
}

// Check reads all of the store's files in dir without modifying them, and lists any damage in the
// report. It returns an error if the directory cannot be read at all, for example because it is in
// use or a required snapshot cannot be opened.
func Check(dir string) (Report, error) {
	s, files, err := inspect(dir)
	if err != nil {
		return Report{}, fmt.Errorf("check: %w", err)
	}

	r := Report{
		Dir:             dir,
		Revision:        s.rev,
		CompactRevision: s.history.compacted,
		Notes:           s.notes,
		Segments:        len(files.segments),
		Snapshots:       len(files.snapshots),
	}
	r.Keys, r.Bytes = s.index.tree.Len(), s.index.bytes

	// addResult adds err, the result of checking data from revision rev, to the report. A repair
	// raises the revision by repairGap, so a file that is at least that far behind dates from before a
	// repair. The store no longer needs it, and its damage is only worth a note.
	addResult := func(rev int64, err error) {
		switch {
		case err == nil:
		case s.rev-rev >= repairGap:
			r.Notes = append(r.Notes, "a file from before a repair is damaged, and is not needed")
		default:
			r.Problems = append(r.Problems, describeDamage(err))
		}
	}

	addResult(s.rev, s.Failure())
	addResult(s.rev, s.verify())
	for _, rev := range files.snapshots {
		_, err := readSnapshot(osFS{}, filepath.Join(dir, snapshotName(rev)), func(*version) error { return nil })
		addResult(int64(rev), err)
	}

	// Skip the last segment and any segment at which Open failed, because Open has checked those.
	corruptErr, isCorrupt := errors.AsType[*CorruptError](s.Failure())
	for i := range len(files.segments) - 1 {
		if name := filepath.Join(dir, segmentName(files.segments[i])); !isCorrupt || name != corruptErr.File {
			addResult(checkSegment(name))
		}
	}
	return r, s.Close()
}

// inspect opens a store for reading, and lists its files.
func inspect(dir string) (*Store, files, error) {
	s, err := Open(Options{Dir: dir, readOnly: true})
	if err != nil {
		return nil, files{}, err
	}

	found, err := listFiles(osFS{}, dir)
	if err != nil {
		return nil, files{}, errors.Join(err, s.Close())
	}
	return s, found, nil
}

// checkSegment reads all frames of a log segment, which must not be the last one. It returns the
// revision at which the segment begins.
func checkSegment(name string) (int64, error) {
	f, err := osFS{}.Open(name, false)
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }()

	head, err := readFileHeader(f, name, segmentMagic)
	if err != nil {
		return 0, err
	}

	r := frameReader{file: f, offset: fileHeaderSize, seed: head.id.seed(), previous: head.sum}
	r.size, err = f.Size()
	for err == nil {
		_, err = r.next()
	}
	if errors.Is(err, io.EOF) {
		return head.rev, nil
	}
	return head.rev, &CorruptError{File: name, Offset: r.offset, Reason: err.Error()}
}

// Repair recovers the state of the store in dir from before the damage, and writes it to the
// directory out as a new store. out must be outside dir and must not already contain a store. dir
// is not modified.
//
// If writes were lost, the new store starts at a revision above all of theirs, so that no revision
// that a client has seen is used again. Watches must be restarted. On error, Repair removes what it
// wrote, so that it can be retried.
func Repair(dir, out string) (Report, error) {
	if out == "" {
		return Report{}, errors.New("repair: specify a new directory")
	}

	s, files, err := inspect(dir)
	if err != nil {
		return Report{}, fmt.Errorf("repair: %w", err)
	}
	defer func() { _ = s.Close() }() // the store is read-only

	rev, dropped := s.rev, 0
	if damage, ok := errors.AsType[*CorruptError](s.Failure()); ok {
		s.note("%s. An unknown number of writes was lost there, and all later writes were dropped", describeDamage(damage))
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

// lostWrites finds out what a repair will discard, by scanning all the files, including the parts
// after the damage. It returns the highest revision in any file, and the number of complete writes
// that the store could not load.
func (s *Store) lostWrites(files files) (lastRev int64, count int, err error) {
	lastRev = s.rev
	for _, rev := range files.snapshots {
		lastRev = max(lastRev, int64(rev))
	}

	for _, seq := range files.segments {
		f, err := osFS{}.Open(filepath.Join(s.opts.Dir, segmentName(seq)), false)
		if err != nil {
			return 0, 0, err
		}
		data, err := io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64))
		if err := errors.Join(err, f.Close()); err != nil {
			return 0, 0, err
		}

		// Frame checksums depend on the store's ID. If no header could be loaded, read the ID directly
		// from this file's header, where it may still be intact.
		id := s.log.id
		if id == (storeID{}) && len(data) >= fileHeaderSize {
			id = storeID(data[16:32])
		}
		scanFrames(data, id.seed(), func(f frame) bool {
			if f.kind == frameWrites && f.rev > s.rev {
				lastRev, count = max(lastRev, f.rev+int64(f.count)-1), count+int(f.count)
			}
			return true
		})
	}
	return lastRev, count, nil
}

// copyTo checks that dir is outside the store's own directory and calls createCopy. On error, it
// removes the empty directories that were created for the copy.
func (s *Store) copyTo(dir string, rev int64) (Report, error) {
	// Walk up from dir to the first directory that exists.
	var missingDirs []string
	ancestor := dir
	for ; ancestor != filepath.Dir(ancestor); ancestor = filepath.Dir(ancestor) {
		if _, err := os.Lstat(ancestor); err == nil {
			break
		}
		missingDirs = append(missingDirs, ancestor)
	}
	if within(ancestor, s.opts.Dir) {
		return Report{}, fmt.Errorf("writing to %s would modify the data directory %s: choose a directory outside it", dir, s.opts.Dir)
	}

	r, err := s.createCopy(dir, rev)
	if err != nil {
		for _, name := range missingDirs {
			_ = os.Remove(name)
		}
	}
	return r, err
}

// within reports whether the directory at path is dir or lies below it. It walks up by appending
// ".." instead of shortening the path, so that the operating system resolves symbolic links.
func within(path, dir string) bool {
	target, err := os.Stat(dir)
	if err != nil {
		return false
	}

	var child os.FileInfo
	for {
		info, err := os.Stat(path)
		if err != nil || os.SameFile(info, child) { // the root is its own parent
			return false
		}
		if os.SameFile(info, target) {
			return true
		}
		child = info
		path += string(filepath.Separator) + ".."
	}
}

// createCopy writes a copy of s to dir, which must not contain a store, and verifies the copy. On
// error, it removes the files that it wrote.
func (s *Store) createCopy(dir string, rev int64) (r Report, err error) {
	fs := osFS{}
	if err := fs.MkdirAll(dir); err != nil {
		return r, err
	}
	found, err := listFiles(fs, dir)
	if err != nil {
		return r, err
	}
	if len(found.segments)+len(found.snapshots) > 0 {
		return r, fmt.Errorf("directory %s already contains a store: choose a new directory", dir)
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

// writeCopy writes the content of s as a snapshot at revision rev, followed by the first segment of
// the new log l. The history of s is not copied.
func (s *Store) writeCopy(l *log, rev int64) error {
	job := snapshotJob{
		store: &Store{opts: Options{fs: l.fs, Dir: l.dir}, log: l, ctx: s.ctx},
		view:  view{index: s.index, rev: rev},
	}
	if err := job.save(); err != nil {
		return err
	}

	if err := l.beginSegment(rev); err != nil {
		return err
	}
	return errors.Join(l.close(true, rev, s.now().UnixNano()), syncParents(l.fs, l.dir))
}

// removeIfOf removes the named file if its header shows that it belongs to the store id. The check
// is needed because a repair doesn't lock its target directory, so another process may have written
// a file of the same name.
func removeIfOf(id storeID, name, magic string) {
	f, err := osFS{}.Open(name, false)
	if err != nil {
		return
	}

	head, err := readFileHeader(f, name, magic)
	if errors.Join(err, f.Close()) == nil && head.id == id {
		_ = os.Remove(name) // if this fails, the next repair reports the leftover store
	}
}
