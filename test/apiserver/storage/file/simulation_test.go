// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

var (
	simulationSeed = flag.Int64("simulation.seed", 0, "run TestSimulatedCrashes for this seed only")
	simulationTime = flag.Duration("simulation.time", 0, "run TestSimulatedCrashes with new seeds for this long")
)

// processesPerDisk is how many processes use a simulated disk, one after the other, before the next seed gets a new one.
const processesPerDisk = 25

// TestSimulatedCrashes simulates many processes on many disks. Each process opens the store and several writers use it, until a
// kill or a power cut ends the process at some call to the file system. Other calls fail, and the disk may be full. A seed always
// gives the same run.
func TestSimulatedCrashes(t *testing.T) {
	if *simulationSeed != 0 {
		s := simulation{t: t, seed: *simulationSeed, verbose: true}
		s.run()
		return
	}
	const disks = 1000
	var next, crashes atomic.Int64
	more := func(seed int64) bool { return seed <= disks }
	begun := time.Now()
	if *simulationTime > 0 {
		next.Store(begun.UnixNano())
		more = func(int64) bool { return time.Since(begun) < *simulationTime }
	}
	var work sync.WaitGroup
	for range 2 {
		work.Go(func() {
			for seed := next.Add(1); more(seed) && !t.Failed(); seed = next.Add(1) {
				s := simulation{t: t, seed: seed}
				s.run()
				crashes.Add(int64(s.crashes))
			}
		})
	}
	work.Wait()
	t.Logf("%d crashes in %v", crashes.Load(), time.Since(begun).Round(time.Millisecond))
	if !t.Failed() && *simulationTime == 0 && crashes.Load() < 20_000 {
		t.Errorf("only %d crashes", crashes.Load())
	}
}

// expectedEvent is an event that a client may have seen, so the store must have it.
type expectedEvent struct {
	key, value string
	deleted    bool
}

func (f expectedEvent) String() string {
	if f.deleted {
		return "delete " + f.key
	}
	return fmt.Sprintf("put %s %.20q", f.key, f.value)
}

// simulation is a disk and what is known about the store on it.
type simulation struct {
	t       *testing.T
	seed    int64
	verbose bool
	rng     *rand.Rand
	process int // number of the current one, from 1
	crashes int

	expected  []expectedEvent // the event of revision firstRevision+1, and so on
	pending   []expectedEvent // of a write whose outcome is unknown: the next store has all of them or none
	compacted int64           // the highest revision to which history was ever compacted
	// synced is the last revision that must survive a power cut. If relaxed is true, the last store was in Relaxed mode: after
	// a power cut, later revisions may be lost and the log may be damaged.
	synced  int64
	relaxed bool
	cut     bool // whether the power was cut since then

	disk       *memFS
	store      *Store // of this process, once it is open
	afterCrash *memFS // the disk after the crash; nil while the process runs
	crashAt    int    // the call at which the crash comes
	failAt     int    // a call that fails once
	full       bool   // whether the disk has no space left
	nested     bool   // whether other writers may write between two calls of a snapshot
}

func (s *simulation) revision() int64 { return firstRevision + int64(len(s.expected)) }

func (s *simulation) errorf(format string, args ...any) {
	s.t.Helper()
	s.t.Errorf("seed %d, process %d: %s\nto run this seed alone: "+
		"make test PKG=./test/apiserver/storage/file RUN=TestSimulatedCrashes TEST_FLAGS=-simulation.seed=%d",
		s.seed, s.process, fmt.Sprintf(format, args...), s.seed)
}

func (s *simulation) logf(format string, args ...any) {
	if s.verbose {
		s.t.Logf("process %d: %s", s.process, fmt.Sprintf(format, args...))
	}
}

func (s *simulation) run() {
	s.rng = rand.New(rand.NewSource(s.seed))
	s.newDisk()
	for s.process = 1; s.process <= processesPerDisk && !s.t.Failed(); s.process++ {
		s.runProcess()
	}
}

func (s *simulation) newDisk() {
	s.disk, s.expected, s.pending, s.compacted = newMemFS(), nil, nil, firstRevision
	s.synced, s.relaxed, s.cut = firstRevision, false, false
}

// runProcess opens the store, uses it and ends with a crash.
func (s *simulation) runProcess() {
	s.disk.fail, s.afterCrash, s.store, s.full, s.nested = s.call, nil, nil, false, false
	s.crashAt, s.failAt = s.disk.calls+1+s.rng.Intn(80), 0
	if s.rng.Intn(3) == 0 {
		s.failAt = s.disk.calls + 1 + s.rng.Intn(60)
	}
	mode := Durable
	if s.rng.Intn(4) == 0 {
		mode = Relaxed
	}
	store, err := Open(Options{Dir: "/d", fs: s.disk, Mode: mode, SnapshotBytes: 1 << 40})
	s.logf("open in mode %v: %v", mode, err)
	if s.afterCrash == nil {
		s.opened(store, mode, err)
	}
	for step := s.rng.Intn(40); step > 0 && s.store != nil && s.afterCrash == nil && !s.t.Failed(); step-- {
		s.step()
	}
	if s.afterCrash == nil && s.store != nil {
		s.check(s.store)
		if s.rng.Intn(2) == 0 {
			s.logf("close: %v", s.store.Close())
		}
	}
	if s.afterCrash == nil {
		s.crash()
	}
	if store != nil {
		store.Close() // nothing reaches the disk any more
	}
	s.disk = s.afterCrash
}

// call runs before every call to the file system.
func (s *simulation) call(call int, what, name string) (error, bool) {
	if s.afterCrash == nil && call == s.crashAt {
		s.logf("the crash comes at %s %s", what, name)
		if s.store != nil && s.store.Revision() > s.revision() {
			s.errorf("revision %d is visible before it is durable", s.store.Revision())
		}
		s.crash()
	}
	switch {
	case s.afterCrash != nil:
		return errDevice, false
	case call == s.failAt && !(what == "sync" && s.relaxed):
		// When a disk fails to sync what was written in Relaxed mode, nobody knows how much of it is missing.
		s.logf("%s %s fails", what, name)
		return errDevice, what == "write"
	case s.full && (what == "reserve" || what == "create") && s.rng.Intn(2) == 0, s.full && what == "write":
		s.logf("no space for %s %s", what, name)
		return syscall.ENOSPC, what == "write"
	}
	if s.nested && s.rng.Intn(3) == 0 {
		s.nested = false
		s.write()
		s.nested = true
		if s.afterCrash != nil {
			return errDevice, false
		}
	}
	return nil, false
}

func (s *simulation) crash() {
	s.crashes++
	if s.rng.Intn(2) == 0 {
		s.logf("kill")
		s.afterCrash = s.disk.killed()
		return
	}
	s.logf("power cut")
	s.cut = true
	s.afterCrash = s.disk.powerCut(s.rng)
}

// opened checks a store that was opened, or the error if it was not.
func (s *simulation) opened(store *Store, mode Mode, err error) {
	mayLose := s.cut && s.relaxed
	if err != nil {
		var corrupt *CorruptError
		switch {
		case errors.As(err, &corrupt) && mayLose:
			s.checkRepair()
			s.disk.fail = nil
			s.newDisk()
			s.disk.fail = s.call
		case !errors.Is(err, errDevice):
			s.errorf("open: %v", err)
		}
		return
	}
	rev, known := store.Revision(), s.revision()
	switch {
	case rev == known:
	case rev == known+int64(len(s.pending)):
		s.expected = append(s.expected, s.pending...)
	case mayLose && s.synced <= rev && rev < known:
		s.expected = s.expected[:rev-firstRevision]
	default:
		s.errorf("opened at revision %d: %d was known, and %d writes were under way", rev, known, len(s.pending))
		return
	}
	s.logf("revision %d", rev)
	s.pending, s.store, s.synced, s.relaxed, s.cut = nil, store, rev, mode == Relaxed, false
	s.check(store)
}

// checkRepair checks that a repaired folder still contains everything that was synced, and that it can be opened again.
func (s *simulation) checkRepair() {
	s.disk.fail = nil
	store, err := Open(Options{Dir: "/d", fs: s.disk, Repair: true})
	if err != nil {
		s.errorf("repair a damaged folder: %v", err)
		return
	}
	store.Close()
	if store, err = Open(Options{Dir: "/d", fs: s.disk}); err != nil {
		s.errorf("open a repaired folder: %v", err)
		return
	}
	defer store.Close()
	rev := store.Revision() - repairGap
	if rev < s.synced || rev > s.revision() {
		s.errorf("a repaired folder has the content of revision %d, synced was %d", rev, s.synced)
		return
	}
	s.expected = s.expected[:rev-firstRevision]
	s.checkContent(store)
}

// checkContent compares a store's content with what is known.
func (s *simulation) checkContent(store *Store) {
	want := make(map[string]string)
	for _, f := range s.expected {
		if f.deleted {
			delete(want, f.key)
		} else {
			want[f.key] = f.value
		}
	}
	if got := contents(store); !maps.Equal(got, want) {
		s.errorf("the store holds %d keys at revision %d, and they are not the %d expected", len(got), store.Revision(), len(want))
	}
	if err := store.verify(); err != nil {
		s.errorf("%v", err)
	}
}

// check compares a store's content and history with what is known.
func (s *simulation) check(store *Store) {
	s.checkContent(store)
	if store.history.compacted > s.compacted {
		s.errorf("history begins at %d, and only %d was compacted", store.history.compacted, s.compacted)
	}
	for _, e := range store.history.events {
		if got, want := expectedEventOf(e), s.expected[e.rev-firstRevision-1]; got != want {
			s.errorf("the event of revision %d is %v, and it was %v", e.rev, got, want)
		}
	}
}

func expectedEventOf(e *event) expectedEvent {
	if e.cur == nil {
		return expectedEvent{key: e.key, deleted: true}
	}
	return expectedEvent{key: e.key, value: string(e.cur.value)}
}

// step makes one random call.
func (s *simulation) step() {
	switch s.rng.Intn(12) {
	case 0:
		s.full = !s.full && s.rng.Intn(2) == 0
	case 1:
		floor := max(s.store.history.compacted, s.revision()-int64(s.rng.Intn(30)))
		s.compacted = max(s.compacted, floor)
		s.logf("compact to %d: %v", floor, s.store.Compact(floor))
	case 2:
		job, err := s.store.prepareSnapshot()
		if err == nil {
			s.nested = true
			err = job.run()
			s.nested = false
		}
		s.logf("snapshot: %v", err)
	default:
		s.write()
	}
}

// write simulates concurrent writers.
func (s *simulation) write() {
	batch := make([]*request, 1+s.rng.Intn(4))
	for i := range batch {
		batch[i] = &request{}
		for range 1 + s.rng.Intn(2) {
			w := write{op: op{kind: opDelete, key: fmt.Sprintf("/k/%d", s.rng.Intn(10))}, expect: anyRevision}
			if s.rng.Intn(4) > 0 {
				// The zeroes at the end look like space that was reserved and not written.
				value := fmt.Sprintf("%d.%d %s", s.process, s.rng.Intn(1000), strings.Repeat("\x00", s.rng.Intn(900)))
				w.kind, w.value = opPut, []byte(value)
			}
			if s.rng.Intn(4) == 0 {
				w.expect = 0
			}
			batch[i].writes = append(batch[i].writes, w)
		}
	}
	events, applied := s.predict(batch)
	s.store.commit(batch)
	err := batch[0].err
	for i, r := range batch {
		if s.afterCrash == nil && r.err == nil && r.applied != applied[i] {
			s.errorf("writer %d: applied is %v, want %v", i, r.applied, applied[i])
		}
		if r.err != nil {
			err = r.err
		}
	}
	s.logf("%d writers, %d events: %v", len(batch), len(events), err)
	switch {
	case s.afterCrash != nil, errors.Is(err, ErrUnknownOutcome):
		if !errors.Is(err, ErrFailed) {
			s.pending = events
		}
	case err == nil:
		s.expected = append(s.expected, events...)
		if !s.relaxed {
			s.synced = s.revision()
		}
	}
}

// predict returns the events of a batch, and which of its requests will be applied.
func (s *simulation) predict(batch []*request) (events []expectedEvent, applied []bool) {
	there := make(map[string]bool)
	for _, f := range s.expected {
		there[f.key] = !f.deleted
	}
	for _, r := range batch {
		holds := true
		for _, w := range r.writes {
			holds = holds && (w.expect == anyRevision || !there[w.key])
		}
		applied = append(applied, holds)
		if !holds {
			continue
		}
		for _, w := range r.writes {
			if w.kind == opPut || there[w.key] {
				events = append(events, expectedEvent{key: w.key, value: string(w.value), deleted: w.kind == opDelete})
			}
			there[w.key] = w.kind == opPut
		}
	}
	return events, applied
}
