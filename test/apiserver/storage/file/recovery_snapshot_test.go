// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package file

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A snapshot that cannot be opened may be intact. A repair would give up its objects, so none is
// made or advised.
func TestUnreadableSnapshotIsNotRepaired(t *testing.T) {
	open := func(o Options) error {
		store, err := Open(o)
		if err != nil {
			return err
		}
		return store.Close()
	}
	calls := map[string]func(dir string) error{
		"Open":           func(dir string) error { return open(Options{Dir: dir}) },
		"Options.Repair": func(dir string) error { return open(Options{Dir: dir, Repair: true}) },
		"Repair": func(dir string) error {
			_, err := Repair(dir, t.TempDir())
			return err
		},
	}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			dir, snapshots, wantKeys := storeThatNeedsASnapshot(t)
			// A store opens no symbolic link. Unlike a file's mode, that also holds for root.
			for _, path := range snapshots {
				noError(t, os.Rename(path, path+".moved"))
				noError(t, os.Symlink(path+".moved", path))
			}

			err := call(dir)

			wantErrorContains(t, name, err, snapshots[1], "make it readable")
			_, advisesRepair := errors.AsType[*CorruptError](err)
			wantEqual(t, "advises a repair", advisesRepair, false)

			for _, path := range snapshots {
				noError(t, os.Rename(path+".moved", path))
			}
			wantSameMap(t, "keys with readable snapshots", contents(openTest(t, Options{Dir: dir})), wantKeys)
		})
	}
}

func TestDamagedSnapshotsCanBeRepaired(t *testing.T) {
	for name, size := range map[string]int64{"empty": 0, "torn frame": fileHeaderSize + frameHeaderSize + 1} {
		t.Run(name, func(t *testing.T) {
			dir, snapshots, _ := storeThatNeedsASnapshot(t)
			for _, path := range snapshots {
				noError(t, os.Truncate(path, size))
			}

			_, err := Open(Options{Dir: dir})
			wantErrorContains(t, "Open", err, "apiserver repair")

			store := openTest(t, Options{Dir: dir, Repair: true})
			put(t, store, "/new", "1", 0)
			wantSameMap(t, "keys", contents(store), map[string]string{"/new": "1"})
		})
	}
}

// storeThatNeedsASnapshot writes a store whose first log segments have been replaced by snapshots.
// It returns the paths of both snapshots, the older one first.
func storeThatNeedsASnapshot(t *testing.T) (dir string, snapshots []string, keys map[string]string) {
	dir = t.TempDir()
	store := openTest(t, Options{Dir: dir})
	for _, key := range []string{"/a", "/b"} {
		rev := put(t, store, key, "1", 0)
		noError(t, store.Compact(rev))
		noError(t, store.Persist())
		snapshots = append(snapshots, filepath.Join(dir, snapshotName(uint64(rev))))
	}
	noError(t, store.Close())
	return dir, snapshots, contents(store)
}
