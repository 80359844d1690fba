// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package file

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// fakeDir is the data directory on the in-memory file system.
const fakeDir = "/d"

// Whichever file system call finds the disk full, Open explains the problem and loses no data.
func TestOpenOnAFullDisk(t *testing.T) {
	damagedDir, intactKeys, _ := damaged(t)
	healthyDir := t.TempDir()
	store := openTest(t, Options{Dir: healthyDir})
	put(t, store, "/a", "1", 0)
	noError(t, store.Close())

	tests := map[string]struct {
		dir      string
		wantKeys map[string]string
	}{
		"new store":     {dir: t.TempDir()},
		"healthy store": {dir: healthyDir, wantKeys: map[string]string{"/a": "1"}},
		"damaged store": {dir: damagedDir, wantKeys: intactKeys},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			// Fail the first call, then the second, and so on, until Open makes no more calls.
			for call := 1; ; call++ {
				disk := copyToFakeDisk(t, tc.dir)

				failedCall, err := openWithFullDiskAt(t, disk, call)

				if err != nil {
					wantRecoverableFailure(t, disk, failedCall, err, tc.wantKeys)
				} else if call == 1 {
					t.Error("Open succeeded although its first call should have failed")
				}
				if failedCall == "" {
					break
				}
			}
		})
	}
}

// A failed repair removes its own files from the destination, and no others.
func TestFailedRepairCanBeRepeated(t *testing.T) {
	source, intactKeys, _ := damaged(t)
	wantUnchangedAtCleanup(t, source)
	destination := t.TempDir()
	obstacle := segmentName(1) + ".tmp" // Repair needs this name after it has written its snapshot
	userFiles := map[string]string{"notes": "theirs", obstacle: "theirs"}
	for name, data := range userFiles {
		noError(t, os.WriteFile(filepath.Join(destination, name), []byte(data), 0o600))
	}

	if _, err := Repair(source, destination); !errors.Is(err, os.ErrExist) {
		t.Fatalf("Repair() = %v, want an error because %s exists", err, obstacle)
	}
	wantSameMap(t, "files after the failure", filesIn(t, destination), userFiles)

	noError(t, os.Remove(filepath.Join(destination, obstacle)))
	_, err := Repair(source, destination)
	noError(t, err)
	wantStored(t, destination, intactKeys)
}

// A rejected repair must not clean up an existing store, whose files have the names it would use.
func TestRejectedRepairLeavesAnotherStore(t *testing.T) {
	source, _, _ := damaged(t)
	destination := t.TempDir()
	_, err := Repair(source, destination)
	noError(t, err)
	wantUnchangedAtCleanup(t, destination)

	_, err = Repair(source, destination)

	wantErrorContains(t, "second Repair", err, "already contains a store")
}

// copyToFakeDisk returns an in-memory file system that has the files of dir in fakeDir.
func copyToFakeDisk(t *testing.T, dir string) *memFS {
	disk := newMemFS()
	for name, data := range filesIn(t, dir) {
		file, err := disk.Create(filepath.Join(fakeDir, name))
		noError(t, err)
		_, err = file.WriteAt([]byte(data), 0)
		noError(t, errors.Join(err, file.Sync(), disk.SyncDir(fakeDir)))
	}
	return disk.killed() // as a new process finds it
}

// openWithFullDiskAt calls Open, and fails its nth file system call with ENOSPC. It returns a
// description of that call, or "" if Open made fewer calls, and Open's error.
func openWithFullDiskAt(t *testing.T, disk *memFS, n int) (failedCall string, err error) {
	disk.fail = func(call int, operation, file string) (err error, shortWrite bool) {
		if call != n {
			return nil, false
		}
		failedCall = fmt.Sprintf("call %d (%s %s)", call, operation, file)
		return syscall.ENOSPC, false
	}
	store, err := Open(Options{Dir: fakeDir, fs: disk, Repair: true})
	disk.fail = nil

	if err == nil {
		noError(t, store.Close())
	}
	return failedCall, err
}

// wantRecoverableFailure checks that openErr gives the remedy, and that a retry finds wantKeys.
func wantRecoverableFailure(t *testing.T, disk *memFS, failedCall string, openErr error, wantKeys map[string]string) {
	wantErrorIs(t, failedCall, openErr, syscall.ENOSPC)
	wantErrorContains(t, failedCall, openErr, "contains "+fakeDir+" is full", "free some space")

	// A repair that cannot write its snapshot must free the space of its new log segment.
	if strings.Contains(failedCall, snapshotPrefix) {
		segment := disk.names[filepath.Join(fakeDir, segmentName(2))]
		if segment != nil && len(segment.data) > fileHeaderSize {
			t.Errorf("%s: the new segment has %d bytes, want only its header", failedCall, len(segment.data))
		}
	}

	store := openTest(t, Options{Dir: fakeDir, fs: disk, Repair: true})
	wantSameMap(t, failedCall+": keys after a retry", contents(store), wantKeys)
	noError(t, store.Close())
}

// A write that finds the disk full leaves no bytes behind, and writes resume when there is room.
func TestWritesResumeAfterAFullDisk(t *testing.T) {
	tests := map[string]struct {
		failing    []string // the operations that find the disk full
		shortWrite bool
		reserved   bool // a copy-on-write file system can refuse a write even into reserved space
	}{
		"half of the frame is written":      {failing: []string{"write"}, shortWrite: true},
		"no room even to truncate the file": {failing: []string{"write", "truncate", "sync"}},
		"half of the frame, reserved space": {failing: []string{"write"}, shortWrite: true, reserved: true},
		"no room even in reserved space":    {failing: []string{"write", "truncate", "sync"}, reserved: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			disk := newMemFS()
			store := openTest(t, Options{Dir: fakeDir, fs: disk})
			if !tc.reserved {
				noError(t, store.log.file.Truncate(store.log.end))
			}
			disk.fail = func(_ int, operation, _ string) (err error, shortWrite bool) {
				if slices.Contains(tc.failing, operation) {
					return syscall.ENOSPC, tc.shortWrite
				}
				return nil, false
			}

			_, err := store.Put(t.Context(), "/refused", []byte(strings.Repeat("x", 1000)), 0)
			wantErrorIs(t, "Put", err, ErrFull)
			disk.fail = nil
			put(t, store, "/a", "1", 0)

			restarted := openTest(t, Options{Dir: fakeDir, fs: disk.killed()})
			wantSameMap(t, "keys after a restart", contents(restarted), map[string]string{"/a": "1"})
			wantLen(t, "notes after a restart", restarted.Notes(), 0)
		})
	}
}
