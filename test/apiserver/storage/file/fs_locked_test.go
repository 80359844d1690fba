// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package file

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const lostText = "was deleted or replaced"

// filesIn returns the content of each file in a directory, by its name.
func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	noError(t, err)
	all := map[string]string{}
	for _, entry := range entries {
		data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		noError(t, err)
		all[entry.Name()] = string(data)
	}
	return all
}

func removeMatches(dir, pattern string) error {
	names, err := filepath.Glob(filepath.Join(dir, pattern))
	for _, name := range names {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

// writeWithSnapshots writes so that a store creates, renames and removes files.
func writeWithSnapshots(t *testing.T, s *Store, key string) {
	t.Helper()
	for i := range 3 {
		noError(t, s.Compact(put(t, s, key, fmt.Sprint(i), AnyRevision)))
		noError(t, s.Persist())
	}
}

// wantStored opens a directory, and compares its objects.
func wantStored(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	s := openTest(t, Options{Dir: dir})
	if got := contents(s); !maps.Equal(got, want) || len(s.Notes()) > 0 {
		t.Errorf("%s has %v with the notes %q, want %v without notes", dir, got, s.Notes(), want)
	}
}

func TestLostFolder(t *testing.T) {
	for name, lose := range map[string]func(dir string) error{
		"deleted":           os.RemoveAll,
		"parent deleted":    func(dir string) error { return os.RemoveAll(filepath.Dir(dir)) },
		"emptied":           func(dir string) error { return removeMatches(dir, "*") },
		"lock file deleted": func(dir string) error { return removeMatches(dir, lockName) },
		"replaced by a copy": func(dir string) error {
			return errors.Join(os.CopyFS(dir+".copy", os.DirFS(dir)), os.RemoveAll(dir), os.Rename(dir+".copy", dir))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "project", "data")
			old := openTest(t, Options{Dir: dir})
			writeWithSnapshots(t, old, "/r/old")
			noError(t, lose(dir))
			successor := openTest(t, Options{Dir: dir})
			put(t, successor, "/r/new", "kept", 0)
			want, before := contents(successor), filesIn(t, dir)

			// A snapshot that was begun before the loss goes on without asking the store.
			job := snapshotJob{store: old, view: view{index: old.index, rev: old.rev}}
			failures := map[string]error{"a running snapshot": job.save(), "the removal of old files": job.removeOld()}
			_, failures["Put"] = old.Put(t.Context(), "/r/late", []byte("lost"), 0)
			failures["Persist"], failures["Failure"] = old.Persist(), old.Failure()
			for what, err := range failures {
				if text := fmt.Sprint(err); !strings.Contains(text, lostText) || !strings.Contains(text, dir) {
					t.Errorf("%s: got %v, want an error that %s %s", what, err, dir, lostText)
				}
			}
			noError(t, old.Close())

			if !maps.Equal(filesIn(t, dir), before) {
				t.Error("the old store has changed the files of the new one")
			}
			noError(t, successor.Close())
			wantStored(t, dir, want)
		})
	}
}

func TestLostLog(t *testing.T) {
	for name, lose := range map[string]func(log string) error{
		"deleted": os.Remove,
		"replaced by a copy": func(log string) error {
			data, err := os.ReadFile(log)
			return errors.Join(err, os.Remove(log), os.WriteFile(log, data, 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openTest(t, Options{Dir: dir})
			noError(t, lose(filepath.Join(dir, segmentName(1))))

			_, err := s.Put(t.Context(), "/r/late", []byte("lost"), 0)
			if !strings.Contains(fmt.Sprint(err), lostText) || !errors.Is(s.Failure(), ErrFailed) {
				t.Errorf("Put returns %v and Failure %v, want errors that the log %s", err, s.Failure(), lostText)
			}
		})
	}
}

// TestMovedFolder changes where a store's path leads. The store keeps its directory, a/data at first.
func TestMovedFolder(t *testing.T) {
	for name, c := range map[string]struct {
		path, moved string
		move        func() error
	}{
		"renamed":        {"a/data", "a/old", func() error { return os.Rename("a/data", "a/old") }},
		"parent renamed": {"a/data/", "b/data", func() error { return os.Rename("a", "b") }},
		"link removed":   {"link", "a/data", func() error { return os.Remove("link") }},
		"another working directory": {"./a/data", "../a/data", func() error {
			return errors.Join(os.Mkdir("b", 0o700), os.Chdir("b"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			noError(t, errors.Join(os.MkdirAll("a/data", 0o700), os.Symlink("a/data", "link")))
			old := openTest(t, Options{Dir: c.path})
			put(t, old, "/r/early", "kept", 0)
			noError(t, c.move())
			successor := openTest(t, Options{Dir: c.path})
			put(t, successor, "/r/new", "kept", 0)

			writeWithSnapshots(t, old, "/r/late")
			noError(t, errors.Join(old.Close(), successor.Close()))

			wantStored(t, c.path, map[string]string{"/r/new": "kept"})
			wantStored(t, c.moved, map[string]string{"/r/early": "kept", "/r/late": "2"})
		})
	}
}

func TestLinkedLogIsNotFollowed(t *testing.T) {
	dir := t.TempDir()
	noError(t, openTest(t, Options{Dir: dir}).Close())
	log := filepath.Join(dir, segmentName(1))
	noError(t, errors.Join(os.Rename(log, filepath.Join(dir, "other")), os.Symlink("other", log)))

	if _, err := Open(Options{Dir: dir}); !strings.Contains(fmt.Sprint(err), "symbolic link") {
		t.Errorf("got %v, want an error about the symbolic link", err)
	}
}
