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
	"syscall"
	"testing"
)

// diskWith returns a simulated disk that has the files of a directory in /d.
func diskWith(t *testing.T, dir string) *memFS {
	disk := newMemFS()
	for name, data := range filesIn(t, dir) {
		f, err := disk.Create(filepath.Join("/d", name))
		noError(t, err)
		_, err = f.WriteAt([]byte(data), 0)
		noError(t, errors.Join(err, f.Sync(), disk.SyncDir("/d")))
	}
	return disk.killed()
}

// TestOpenOnAFullDisk lets each call in turn find the disk full.
func TestOpenOnAFullDisk(t *testing.T) {
	corrupt, before, _ := damaged(t)
	sound := t.TempDir()
	s := openTest(t, Options{Dir: sound})
	put(t, s, "/a", "1", 0)
	noError(t, s.Close())

	for name, c := range map[string]struct {
		dir  string
		want map[string]string
	}{"new": {t.TempDir(), nil}, "sound": {sound, map[string]string{"/a": "1"}}, "repair": {corrupt, before}} {
		for call, reached := 1, true; reached; call++ {
			disk, failed := diskWith(t, c.dir), ""
			disk.fail = func(n int, what, file string) (error, bool) {
				if n != call {
					return nil, false
				}
				failed = what + " " + file
				return syscall.ENOSPC, false
			}
			s, err := Open(Options{Dir: "/d", FS: disk, Repair: true})
			reached, disk.fail = failed != "", nil
			about := fmt.Sprintf("%s, call %d (%s)", name, call, failed)
			if err == nil {
				if call == 1 {
					t.Errorf("%s: Open succeeds, so the case shows nothing", about)
				}
				noError(t, s.Close())
				continue
			}

			if text := err.Error(); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(text, "contains /d is full") ||
				!strings.Contains(text, "free some space") {
				t.Errorf("%s: got %v, want the directory and the remedy", about, err)
			}
			if segment := disk.names[filepath.Join("/d", segmentName(2))]; strings.Contains(failed, snapshotPrefix) &&
				segment != nil && len(segment.data) > fileHeaderSize {
				t.Errorf("%s: the failed repair keeps a segment of %d bytes, want only its header", about, len(segment.data))
			}
			s = openTest(t, Options{Dir: "/d", FS: disk, Repair: true})
			if got := contents(s); !maps.Equal(got, c.want) {
				t.Errorf("%s: the next try has %v, want %v", about, got, c.want)
			}
			noError(t, s.Close())
		}
	}
}

func TestFailedRepairCanBeRepeated(t *testing.T) {
	dir, before, _ := damaged(t)
	wantUntouched(t, dir)
	out := t.TempDir()
	obstacle := segmentName(1) + ".tmp" // the repair meets it after it has written its snapshot
	theirs := map[string]string{"notes": "theirs", obstacle: "theirs"}
	for name, data := range theirs {
		noError(t, os.WriteFile(filepath.Join(out, name), []byte(data), 0o600))
	}

	if _, err := Repair(dir, out); !errors.Is(err, os.ErrExist) {
		t.Fatalf("got %v, want an error because %s exists", err, obstacle)
	}
	if got := filesIn(t, out); !maps.Equal(got, theirs) {
		t.Errorf("the failed repair has left %d files, want only %v", len(got), theirs)
	}

	noError(t, os.Remove(filepath.Join(out, obstacle)))
	_, err := Repair(dir, out)
	noError(t, err)
	wantStored(t, out, before)
}

func TestRejectedRepairLeavesAnotherStore(t *testing.T) {
	dir, _, _ := damaged(t)
	out := t.TempDir()
	_, err := Repair(dir, out) // its files have the names that the next repair would use
	noError(t, err)
	wantUntouched(t, out)

	if _, err := Repair(dir, out); !strings.Contains(fmt.Sprint(err), "already contains a store") {
		t.Errorf("got %v, want an error that the folder holds a store", err)
	}
}
