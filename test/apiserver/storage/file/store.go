// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wherry-dev/wherry/test/apiserver/internal/datadir"
)

// Store holds all objects of one API server. Its methods may be called concurrently.
type Store struct {
	opts Options

	mu            sync.RWMutex // guards this group
	index         index        // never changes: each commit replaces it
	rev           int64
	history       history
	subscriptions subscriptions

	listed  recentObjects
	shared  sharedCopies // empty without Options.selfCheck
	queue   queue
	log     *log // nil in Memory mode
	lock    io.Closer
	expiry  expiry
	failure atomic.Pointer[error]
	notes   []string

	// Only the goroutine that commits uses this group.
	nextIndex    index // what the next commit changes; index is a clone of it
	uncompacted  int   // events since the last time that history was checked for old ones
	retryAt      int64 // size of the log at which a failed snapshot is tried again
	snapshotting atomic.Bool

	ctx      context.Context // ends when the store closes
	stop     context.CancelFunc
	spawning sync.Mutex     // so that Close does not miss a goroutine
	work     sync.WaitGroup // all goroutines of the store
	once     sync.Once
	err      error // result of Close
}

// firstRevision is the revision of a new store.
const firstRevision = 1

// Open opens the store in o.Dir, or creates one there. Its errors say what to do about them: an *[InUseError], a
// *[CorruptError], a *[FormatError], or an error of the file system.
func Open(o Options) (*Store, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	s := &Store{opts: o, rev: firstRevision, nextIndex: newIndex()}
	s.history.compacted = firstRevision
	s.subscriptions.init()
	s.queue.idle = sync.NewCond(&s.queue.mu)
	s.expiry.wake = make(chan struct{}, 1)
	s.ctx, s.stop = context.WithCancel(context.Background())
	if o.Mode != Memory {
		if err := s.openFolder(); err != nil {
			s.closeFiles()
			return nil, fmt.Errorf("open store: %w", datadir.ExplainNoRoom(o.Dir, err))
		}
	}
	s.index = s.nextIndex.clone()
	if err := s.verifyIfAsked(); err != nil {
		s.closeFiles()
		return nil, fmt.Errorf("open store: %w", err)
	}
	if !o.readOnly {
		s.spawn(s.expire)
	}
	return s, nil
}

// spawn runs f in a goroutine that Close waits for. It returns false if the store is closed.
func (s *Store) spawn(f func()) bool {
	s.spawning.Lock()
	defer s.spawning.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.work.Go(f)
	return true
}

// closeFiles closes the files and leaves them as they are.
func (s *Store) closeFiles() {
	s.stop()
	if s.log != nil && s.log.file != nil {
		s.log.file.Close()
	}
	if s.lock != nil {
		s.lock.Close()
	}
}

// Close ends all watches, waits for the writes under way and closes the files. Later calls return the same result.
func (s *Store) Close() error {
	s.once.Do(func() {
		s.queue.close()
		s.spawning.Lock()
		s.stop()
		s.spawning.Unlock()
		s.work.Wait()
		if s.log != nil && !s.opts.readOnly {
			s.err = s.log.close(s.Failure() == nil, s.rev, s.now().UnixNano())
		}
		if s.err == nil {
			s.err = s.verifyIfAsked()
		}
		if s.lock != nil {
			if err := s.lock.Close(); s.err == nil {
				s.err = err
			}
		}
	})
	return s.err
}

// Notes returns the damage that Open has found and worked around, such as an incomplete record at
// the end of the log. Only Options.Repair and Relaxed mode can lose an acknowledged write that way.
func (s *Store) Notes() []string { return s.notes }

func (s *Store) note(format string, args ...any) {
	s.notes = append(s.notes, fmt.Sprintf(format, args...))
}

// Failure returns why the store accepts no more writes, or nil. That does not change until the store is opened again:
// after a failed sync it is unknown what is on the disk. A store also fails if its folder, its lock
// file or the file that it appends to is deleted or replaced. It follows a folder that is renamed.
func (s *Store) Failure() error {
	if dir, ok := s.lock.(*lockedDir); ok {
		if err := dir.checkLock(); err != nil {
			s.fail(err)
		}
	}
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// fail makes the store refuse all further writes. The first reason counts.
func (s *Store) fail(err error) {
	err = fmt.Errorf("%w: %w", ErrFailed, err)
	s.failure.CompareAndSwap(nil, &err)
}

func (s *Store) now() time.Time { return s.opts.Clock.Now() }

// Revision returns the revision of the last write, or 1 if there was none.
func (s *Store) Revision() int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.rev
}

// CompactRevision returns the oldest revision from which a watch can start and at which a list can be read.
func (s *Store) CompactRevision() int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.history.compacted
}

// viewAt returns the content of the store at revision rev, or the newest one if rev is 0. Of an older revision, only keys
// with the prefix can be read. With an error, the view has the newest revision and no content.
func (s *Store) viewAt(rev int64, prefix string) (view, error) {
	s.mu.RLock()
	v := view{index: s.index, rev: s.rev}
	compacted := s.history.compacted
	var events []*event
	if rev >= compacted && rev < v.rev {
		events = s.history.after(rev)
	}
	s.mu.RUnlock()
	switch {
	case rev == 0 || rev == v.rev:
		return v, nil
	case rev > v.rev:
		return view{rev: v.rev}, ErrFutureRevision
	case rev < compacted:
		return view{rev: v.rev}, ErrCompacted
	}
	v.rewind(rev, prefix, events)
	return v, nil
}

// newest returns the newest version of a key, or nil, and the revision of the store.
func (s *Store) newest(key string) (*version, int64) {
	s.mu.RLock()
	x, rev := s.index, s.rev
	s.mu.RUnlock()
	return x.get(key), rev
}
