// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/apis/example"
)

// sampleRelease wrote the data that TestFormat1 lists: 6 keys with 17 bytes of values at revision
// 11, in two log segments and a snapshot of revision 6. Three of the keys are under /log/.
const sampleRelease = "bcd7b1e"

// A read-only store serves reads, rejects writes, and changes no file.
func TestReadOnly(t *testing.T) {
	dir := copyDataOfRelease(t, sampleRelease)
	// A writable store would rewrite the lock file, and remove the unfinished snapshot.
	for _, name := range []string{lockName, snapshotName(9) + ".tmp"} {
		noError(t, os.WriteFile(filepath.Join(dir, name), []byte("1\n"), 0o600))
	}
	wantUnchangedAtCleanup(t, dir)

	store := openTest(t, Options{Dir: dir, Mode: Relaxed, readOnly: true})

	wantEqual(t, "keys", store.index.tree.Len(), 6)

	_, err := store.Put(t.Context(), "/new", nil, 0)
	wantErrorIs(t, "Put", err, errReadOnly)
	_, err = store.Restore(t.Context(), store.Snapshot(), nil)
	wantErrorIs(t, "Restore", err, errReadOnly)
	wantErrorIs(t, "Compact", store.Compact(9), errReadOnly)
	wantErrorIs(t, "Persist", store.Persist(), errReadOnly)

	// It still locks the directory.
	var inUseErr *InUseError
	if _, err := Check(dir); !errors.As(err, &inUseErr) {
		t.Errorf("Check() = %v, want an InUseError", err)
	}

	for _, invalid := range []Options{
		{readOnly: true, Mode: Memory},
		{readOnly: true, Dir: t.TempDir(), Repair: true},
		{readOnly: true, Dir: filepath.Join(dir, "missing")},
	} {
		if _, err := Open(invalid); err == nil {
			t.Errorf("Open(%+v) succeeded, want an error", invalid)
		}
	}
}

// Check notices a missing last byte in any file. Damage that needs no action is only a note.
func TestCheckReadsEveryFile(t *testing.T) {
	tests := map[string]struct {
		file                    string
		wantProblems, wantNotes int
	}{
		"segment that Open skips": {file: segmentName(1), wantProblems: 1},
		"snapshot":                {file: snapshotName(6), wantProblems: 1, wantNotes: 1},
		"incomplete last write":   {file: segmentName(2), wantNotes: 1},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := copyDataOfRelease(t, sampleRelease)
			path := filepath.Join(dir, tc.file)
			info, err := os.Stat(path)
			noError(t, err)
			noError(t, os.Truncate(path, info.Size()-1))
			wantUnchangedAtCleanup(t, dir)

			report, err := Check(dir)

			noError(t, err)
			wantLen(t, "Problems", report.Problems, tc.wantProblems)
			wantLen(t, "Notes", report.Notes, tc.wantNotes)
			wantEqual(t, "Keys", report.Keys, 6)
			wantEqual(t, "Segments", report.Segments, 2)
			wantEqual(t, "Snapshots", report.Snapshots, 1)
		})
	}
}

// After a repair in place, Check no longer reports the damage.
func TestCheckAfterRepairInPlace(t *testing.T) {
	dir, _, _ := damaged(t)
	repaired := openTest(t, Options{Dir: dir, Repair: true})
	noError(t, repaired.Close())

	report, err := Check(dir)

	noError(t, err)
	wantLen(t, "Problems", report.Problems, 0)
}

// Repair copies everything before the damage into a new, writable store.
func TestRepairToAnotherFolder(t *testing.T) {
	source, intactKeys, lastRevision := damaged(t) // 19 writes follow the damaged one
	wantUnchangedAtCleanup(t, source)
	report, err := Check(source)
	noError(t, err)
	wantLen(t, "Problems before the repair", report.Problems, 1)
	destination := filepath.Join(t.TempDir(), "repaired")

	report, err = Repair(source, destination)

	noError(t, err)
	wantEqual(t, "Dir", report.Dir, destination)
	wantEqual(t, "DroppedWrites", report.DroppedWrites, 19)
	wantEqual(t, "Keys", report.Keys, len(intactKeys))
	for _, occupied := range []string{destination, source} {
		if _, err := Repair(source, occupied); err == nil {
			t.Errorf("Repair overwrote the store in %s, want an error", occupied)
		}
	}

	store := openTest(t, Options{Dir: destination})
	wantSameMap(t, "repaired store", contents(store), intactKeys)
	// Clients may have seen the dropped revisions, so those must not be used again.
	if got := store.CompactRevision(); got <= lastRevision {
		t.Errorf("CompactRevision() = %d, want more than %d", got, lastRevision)
	}
	put(t, store, "/new", "value", 0)
}

// Readers share listed objects, so verify and Close report a reader that modifies one.
func TestReaderChangesAListedObject(t *testing.T) {
	const key = "/pods/a/p"
	store, err := Open(Options{Mode: Memory, selfCheck: true})
	noError(t, err)
	pods, err := NewStorage(store, newTestStorageOn(t, store).opts)
	noError(t, err)
	pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p", Labels: map[string]string{"k": "stored"}}}
	noError(t, pods.Create(t.Context(), key, pod, nil, 0))
	listed := listPodsUnder(t, pods, "/pods/")[0]
	noError(t, store.verify())

	listed.Labels["k"] = "changed"

	wantErrorContains(t, "verify", store.verify(), key)
	wantErrorContains(t, "Close", store.Close(), key)
}
