// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
)

const (
	snapshotMagic = "WHERRYSN"
	// snapshotChunk is the size of a snapshot's frames.
	snapshotChunk = 256 << 10
	// keptSnapshots is how many snapshots are kept: the newest one, and another in case the newest is damaged.
	keptSnapshots = 2
)

// snapshotIfDue starts to write a snapshot if the log has grown enough since the last one.
func (s *Store) snapshotIfDue() {
	if s.log == nil {
		return
	}
	due := max(s.opts.SnapshotBytes, s.index.bytes/2, s.retryAt)
	if s.log.sinceSnapshot < due || !s.snapshotting.CompareAndSwap(false, true) {
		return
	}
	s.retryAt = s.log.sinceSnapshot + s.opts.SnapshotBytes
	job, err := s.prepareSnapshot()
	if err != nil {
		s.snapshotting.Store(false)
		s.logSnapshotError(err)
		return
	}
	job.start(s.logSnapshotError)
}

// logSnapshotError logs the error of an automatic snapshot, which has no caller to return it to.
// It does not use klog, whose output the apiserver program discards by default.
func (s *Store) logSnapshotError(err error) {
	endedByClose := errors.Is(err, ErrClosed) || errors.Is(err, context.Canceled)
	if err != nil && !endedByClose {
		slog.Error("A snapshot has failed, so the data folder grows until one succeeds", "dir", s.opts.Dir, "err", err)
	}
}

// Persist writes a snapshot now and removes the part of the log that is no longer needed. The store does that by itself
// from time to time. Other callers can read and write meanwhile. In Memory mode Persist does nothing.
func (s *Store) Persist() error {
	if s.log == nil {
		return nil
	}
	var job *snapshotJob
	err := s.do(&request{run: func() (err error) {
		if !s.snapshotting.CompareAndSwap(false, true) {
			return errors.New("a snapshot is being written already")
		}
		if job, err = s.prepareSnapshot(); err != nil {
			s.snapshotting.Store(false)
		}
		return err
	}})
	if err != nil {
		return err
	}
	result := make(chan error, 1)
	job.start(func(err error) { result <- err })
	return <-result
}

// snapshotJob writes one snapshot file. A [Snapshot], in contrast, is kept in memory.
type snapshotJob struct {
	store    *Store
	view     view
	logBytes int64 // size of the log that the snapshot replaces
}

// start runs the job in a goroutine that Close waits for. It calls done with the result.
func (j *snapshotJob) start(done func(error)) {
	s := j.store
	started := s.spawn(func() {
		err := j.run()
		s.snapshotting.Store(false)
		if err == nil {
			err = s.do(&request{run: func() error {
				s.log.sinceSnapshot -= j.logBytes
				s.retryAt = 0
				return nil
			}})
		}
		done(err)
	})
	if !started {
		s.snapshotting.Store(false)
		done(apiError(ErrClosed))
	}
}

// prepareSnapshot begins a new log segment and decides what the snapshot contains: the content at the oldest revision in
// history. The log after that revision is the history. Only the goroutine that commits calls it.
func (s *Store) prepareSnapshot() (*snapshotJob, error) {
	if err := s.Failure(); err != nil {
		return nil, apiError(err)
	}
	if rev := s.history.revisionToCompact(&s.opts, s.now()); rev > 0 {
		if err := s.compact(rev); err != nil {
			return nil, err
		}
	}
	logBytes := s.log.sinceSnapshot
	if err := s.log.beginSegment(s.rev); err != nil {
		if !isNotWritten(err) {
			err = fmt.Errorf("begin a new log segment: %w", err)
			s.fail(err)
		}
		return nil, err
	}
	v, err := s.viewAt(s.history.compacted, "")
	if err != nil {
		return nil, err
	}
	return &snapshotJob{store: s, view: v, logBytes: logBytes}, nil
}

// run writes the snapshot and removes the files that it replaces. After an error, the files there were are unchanged.
func (j *snapshotJob) run() error {
	if err := j.save(); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return j.removeOld()
}

// save writes the snapshot and reads it again to check it.
func (j *snapshotJob) save() error {
	fs, dir := j.store.opts.fs, j.store.opts.Dir
	name := filepath.Join(dir, snapshotName(uint64(j.view.rev)))
	temp := name + ".tmp"
	err := j.write(temp)
	if err == nil {
		err = fs.Rename(temp, name)
	}
	if err == nil {
		err = fs.SyncDir(dir)
	}
	if err == nil {
		if _, err = readSnapshot(fs, name, func(*version) error { return nil }); err != nil {
			_ = fs.Remove(name)
		}
	}
	if err != nil {
		_ = fs.Remove(temp)
	}
	return err
}

func (j *snapshotJob) write(name string) error {
	s := j.store
	_ = s.opts.fs.Remove(name) // from an earlier attempt
	f, err := s.opts.fs.Create(name)
	if err != nil {
		return err
	}
	w := snapshotWriter{file: f, id: s.log.id}
	head := fileHeader{id: s.log.id, seq: 1, rev: j.view.rev}
	w.put(head.encode(snapshotMagic))
	w.lastSum = head.sum
	w.buf = startFrame(w.buf)
	j.view.ascend("", "", func(v *version) bool {
		w.buf = appendEntry(w.buf, v)
		w.count++
		w.total++
		if len(w.buf) >= snapshotChunk {
			w.flush(frameEntries, w.count)
		}
		return w.err == nil && s.ctx.Err() == nil
	})
	if err := s.ctx.Err(); err != nil {
		w.err = err
	}
	if w.count > 0 {
		w.flush(frameEntries, w.count)
	}
	w.flush(frameEnd, w.total)
	if w.err == nil {
		w.err = f.Sync()
	}
	return errors.Join(w.err, f.Close())
}

// snapshotWriter writes frames until there is an error.
type snapshotWriter struct {
	file    openFile
	id      storeID
	end     int64
	lastSum uint32
	buf     []byte
	count   int // entries in buf
	total   int // entries
	err     error
}

func (w *snapshotWriter) put(b []byte) {
	if w.err == nil {
		_, w.err = w.file.WriteAt(b, w.end)
		w.end += int64(len(b))
	}
}

func (w *snapshotWriter) flush(kind frameType, count int) {
	w.lastSum = sealFrame(w.buf, kind, count, 0, 0, w.id.seed(), w.lastSum)
	w.put(w.buf)
	w.buf, w.count = startFrame(w.buf), 0
}

// removeOld removes all snapshots but the newest two, and the log segments that are older than both.
func (j *snapshotJob) removeOld() error {
	fs, dir := j.store.opts.fs, j.store.opts.Dir
	files, err := listFiles(fs, dir)
	if err != nil || len(files.snapshots) < keptSnapshots {
		return err
	}
	old := len(files.snapshots) - keptSnapshots
	for _, rev := range files.snapshots[:old] {
		if err := fs.Remove(filepath.Join(dir, snapshotName(rev))); err != nil {
			return err
		}
	}
	first, err := files.firstSegment(fs, dir, int64(files.snapshots[old]))
	if _, corrupt := errors.AsType[*CorruptError](err); corrupt {
		return nil // as after a repair: the damaged segments go with a later snapshot
	}
	if err != nil {
		return err
	}
	for _, seq := range files.segments[:first] {
		if err := fs.Remove(filepath.Join(dir, segmentName(seq))); err != nil {
			return err
		}
	}
	return nil
}

// readSnapshot calls yield for each version in a snapshot, in the order of their keys.
func readSnapshot(fs fileSystem, name string, yield func(*version) error) (fileHeader, error) {
	file, err := fs.Open(name, false)
	if err != nil {
		return fileHeader{}, err
	}
	defer file.Close()
	head, err := readFileHeader(file, name, snapshotMagic)
	if err != nil {
		return head, err
	}
	size, err := file.Size()
	if err != nil {
		return head, err
	}
	r := frameReader{file: file, offset: fileHeaderSize, size: size, seed: head.id.seed(), previous: head.sum}
	total, last := 0, ""
	for {
		at := r.offset
		f, err := r.next()
		if err == nil && f.kind == frameEntries {
			err = decodeEntries(f, func(v *version) error {
				if v.mod > head.rev || v.key <= last {
					return fmt.Errorf("%w: key %q has the wrong place or revision", errNoFrame, v.key)
				}
				total, last = total+1, v.key
				return yield(v)
			})
		}
		switch {
		case errors.Is(err, io.EOF):
			return head, &CorruptError{File: name, Offset: at, Reason: "the end is missing"}
		case errors.Is(err, errNoFrame):
			return head, &CorruptError{File: name, Offset: at, Reason: err.Error()}
		case err != nil:
			return head, err
		case f.kind == frameEnd && int(f.count) == total && r.offset == size:
			return head, nil
		case f.kind != frameEntries:
			return head, &CorruptError{File: name, Offset: at, Reason: "the end is in the wrong place"}
		}
	}
}
