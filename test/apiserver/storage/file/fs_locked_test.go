// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package file

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// These tests delete, replace or move the files of an open store, as a user might.

const lostMessage = "was deleted or replaced"

func removeMatches(dir, pattern string) error {
	names, err := filepath.Glob(filepath.Join(dir, pattern))
	for _, name := range names {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

// writeWithSnapshots sets key to "0", "1" and "2". It takes a snapshot after each write, so that
// the store creates, renames and removes files.
func writeWithSnapshots(t *testing.T, store *Store, key string) {
	t.Helper()
	for i := range 3 {
		revision := put(t, store, key, fmt.Sprint(i), anyRevision)
		noError(t, store.Compact(revision))
		noError(t, store.Persist())
	}
}

// wantStored checks that the store in dir opens without any sign of damage, and has these keys.
func wantStored(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	store := openTest(t, Options{Dir: dir})
	wantSameMap(t, "keys in "+dir, contents(store), want)
	wantLen(t, "notes about "+dir, store.Notes(), 0)
}

// Once a store has lost its lock file, a second store can open the same path. The first must then
// fail every write, and leave the files of its successor alone.
func TestLostFolder(t *testing.T) {
	for name, loseDir := range map[string]func(dir string) error{
		"deleted":           os.RemoveAll,
		"parent deleted":    func(dir string) error { return os.RemoveAll(filepath.Dir(dir)) },
		"emptied":           func(dir string) error { return removeMatches(dir, "*") },
		"lock file deleted": func(dir string) error { return removeMatches(dir, lockName) },
		"replaced by a copy": func(dir string) error {
			backup := dir + ".copy"
			return errors.Join(os.CopyFS(backup, os.DirFS(dir)), os.RemoveAll(dir), os.Rename(backup, dir))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "project", "data")
			old := openTest(t, Options{Dir: dir})
			writeWithSnapshots(t, old, "/r/old")

			noError(t, loseDir(dir))
			successor := openTest(t, Options{Dir: dir})
			put(t, successor, "/r/new", "kept", 0)
			successorKeys, successorFiles := contents(successor), filesIn(t, dir)

			// A snapshot that began before the loss runs on its own, so it needs its own check.
			job := snapshotJob{store: old, view: view{index: old.index, rev: old.rev}}
			wantErrorContains(t, "saving a snapshot", job.save(), dir, lostMessage)
			wantErrorContains(t, "removing old files", job.removeOld(), dir, lostMessage)

			_, err := old.Put(t.Context(), "/r/late", []byte("lost"), 0)
			wantErrorContains(t, "Put", err, dir, lostMessage)
			wantErrorContains(t, "Persist", old.Persist(), dir, lostMessage)
			wantErrorContains(t, "Failure", old.Failure(), dir, lostMessage)
			noError(t, old.Close())

			wantSameMap(t, "files of the successor", filesIn(t, dir), successorFiles)
			noError(t, successor.Close())
			wantStored(t, dir, successorKeys)
		})
	}
}

// The operating system accepts writes to a deleted file. The store must not confirm them.
func TestLostLog(t *testing.T) {
	for name, loseLog := range map[string]func(log string) error{
		"deleted": os.Remove,
		"replaced by a copy": func(log string) error {
			data, err := os.ReadFile(log)
			return errors.Join(err, os.Remove(log), os.WriteFile(log, data, 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			store := openTest(t, Options{Dir: dir})
			noError(t, loseLog(filepath.Join(dir, segmentName(1))))

			_, err := store.Put(t.Context(), "/r/late", []byte("lost"), 0)

			wantErrorContains(t, "Put", err, lostMessage)
			wantErrorIs(t, "Failure", store.Failure(), ErrFailed)
		})
	}
}

// A store keeps writing to the directory that it opened, even if its path now leads to another
// store. That directory starts as a/data, and "link" points to it.
func TestMovedFolder(t *testing.T) {
	tests := map[string]struct {
		openedAs string
		move     func() error
		movedTo  string
	}{
		"renamed": {
			openedAs: "a/data",
			move:     func() error { return os.Rename("a/data", "a/old") },
			movedTo:  "a/old",
		},
		"parent renamed": {
			openedAs: "a/data/",
			move:     func() error { return os.Rename("a", "b") },
			movedTo:  "b/data",
		},
		"link removed": {
			openedAs: "link",
			move:     func() error { return os.Remove("link") },
			movedTo:  "a/data",
		},
		"another working directory": {
			openedAs: "./a/data",
			move:     func() error { return errors.Join(os.Mkdir("b", 0o700), os.Chdir("b")) },
			movedTo:  "../a/data",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			noError(t, os.MkdirAll("a/data", 0o700))
			noError(t, os.Symlink("a/data", "link"))
			old := openTest(t, Options{Dir: tc.openedAs})
			put(t, old, "/r/early", "kept", 0)

			noError(t, tc.move())
			successor := openTest(t, Options{Dir: tc.openedAs})
			put(t, successor, "/r/new", "kept", 0)
			writeWithSnapshots(t, old, "/r/late")
			noError(t, errors.Join(old.Close(), successor.Close()))

			wantStored(t, tc.openedAs, map[string]string{"/r/new": "kept"})
			wantStored(t, tc.movedTo, map[string]string{"/r/early": "kept", "/r/late": "2"})
		})
	}
}

func TestLinkedLogIsNotFollowed(t *testing.T) {
	dir := t.TempDir()
	noError(t, openTest(t, Options{Dir: dir}).Close())
	log := filepath.Join(dir, segmentName(1))
	noError(t, os.Rename(log, filepath.Join(dir, "other")))
	noError(t, os.Symlink("other", log))

	_, err := Open(Options{Dir: dir})

	wantErrorContains(t, "Open", err, "symbolic link")
}
