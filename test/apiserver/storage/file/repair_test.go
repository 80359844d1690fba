// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const segmentCount, keysPerSegment = 3, 10

// If the header of a log segment is unusable, a repair keeps the keys of all earlier segments, and
// reports how many readable writes it has dropped.
func TestSegmentsBeforeTheDamageAreKept(t *testing.T) {
	tests := map[string]struct {
		damage         func(path string) error
		readableWrites int // in the damaged segment
	}{
		"wrong magic":    {damage: flipBitAt(0), readableWrites: keysPerSegment},
		"wrong checksum": {damage: flipBitAt(40), readableWrites: keysPerSegment},
		"empty":          {damage: func(path string) error { return os.Truncate(path, 0) }},
		"partial header": {damage: func(path string) error { return os.Truncate(path, 30) }},
		"missing":        {damage: os.Remove},
	}
	for name, tc := range tests {
		for segment := 1; segment <= segmentCount; segment++ {
			if name == "missing" && segment == segmentCount {
				continue // undetectable: no file records that the last segment existed
			}
			t.Run(fmt.Sprintf("segment %d %s", segment, name), func(t *testing.T) {
				path := filepath.Join(newSegmentedDir(t), segmentName(uint64(segment)))

				noError(t, tc.damage(path))

				wantRepairable(t, path, repairOutcome{
					keptKeys:      (segment - 1) * keysPerSegment,
					droppedWrites: tc.readableWrites + (segmentCount-segment)*keysPerSegment,
				})
			})
		}
	}
}

// A store is repairable even if it has no intact header at all.
func TestOnlyHeaderIsDamaged(t *testing.T) {
	dir := t.TempDir()
	store := openTest(t, Options{Dir: dir})
	put(t, store, "/a", "value", 0)
	noError(t, store.Close())
	onlySegment := filepath.Join(dir, segmentName(1))

	noError(t, flipBitAt(0)(onlySegment))

	wantRepairable(t, onlySegment, repairOutcome{keptKeys: 0, droppedWrites: 1})
}

// Repair refuses a destination inside the source, also by way of a link or a relative path.
func TestRepairStaysOutOfItsSource(t *testing.T) {
	source := newSegmentedDir(t)
	subdir := filepath.Join(source, "sub")
	link := filepath.Join(t.TempDir(), "link")
	noError(t, os.Mkdir(subdir, 0o700))
	noError(t, os.Symlink(subdir, link))
	t.Chdir(link)

	for _, destination := range []string{filepath.Join(subdir, "a", "b"), filepath.Join(link, "c"), "d", link} {
		_, err := Repair(source, destination)
		wantErrorContains(t, "Repair to "+destination, err, "outside")
	}
	noError(t, os.Remove(subdir)) // fails unless it is still empty

	// A sibling whose name merely begins with that of the source is accepted.
	_, err := Repair(source, source+"-saved")
	noError(t, err)
}

func TestFailedRepairLeavesNoFolder(t *testing.T) {
	parent := t.TempDir()
	tooLongName := strings.Repeat("x", 300)

	_, err := Repair(newSegmentedDir(t), filepath.Join(parent, "new", tooLongName))

	if err == nil {
		t.Error("Repair accepted a name that is too long, want an error")
	}
	noError(t, os.Remove(parent)) // fails unless it is still empty
}

// newSegmentedDir returns a data directory whose keys are spread over segmentCount log segments.
// None of them is in a snapshot.
func newSegmentedDir(t *testing.T) string {
	dir := t.TempDir()
	store := openTest(t, Options{Dir: dir, Mode: Relaxed})
	for i := range segmentCount * keysPerSegment {
		if i > 0 && i%keysPerSegment == 0 {
			noError(t, store.Persist()) // starts a new segment
		}
		put(t, store, fmt.Sprintf("/k/%02d", i), "value", 0)
	}
	noError(t, store.Close())
	return dir
}

func flipBitAt(offset int) func(path string) error {
	return func(path string) error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		data[offset] ^= 1
		return os.WriteFile(path, data, 0o600)
	}
}

type repairOutcome struct{ keptKeys, droppedWrites int }

// wantRepairable checks that Open and Check name the damaged file, and that every way to recover
// its directory has the same outcome.
func wantRepairable(t *testing.T, damagedFile string, want repairOutcome) {
	dir := filepath.Dir(damagedFile)
	_, err := Open(Options{Dir: dir})
	if corruptErr, ok := errors.AsType[*CorruptError](err); !ok || corruptErr.File != damagedFile {
		t.Fatalf("Open() = %v, want a CorruptError for %s", err, damagedFile)
	}

	report, err := Check(dir)
	noError(t, err)
	wantEqual(t, "Check: Keys", report.Keys, want.keptKeys)
	wantLen(t, "Check: Problems", report.Problems, 1)
	problem := report.Problems[0]
	if !strings.HasPrefix(problem, damagedFile) || strings.Contains(problem, "apiserver repair") {
		t.Errorf("Check reports %q, want it to name %s and to give no advice", problem, damagedFile)
	}

	report, err = Repair(dir, t.TempDir())
	noError(t, err)
	wantEqual(t, "Repair: Keys", report.Keys, want.keptKeys)
	wantEqual(t, "Repair: DroppedWrites", report.DroppedWrites, want.droppedWrites)
	if !strings.Contains(fmt.Sprint(report.Notes), "unknown") {
		t.Errorf("Repair: Notes = %q, want one that the loss is unknown", report.Notes)
	}

	// Read the damaged directory, repair it in place, and then open it normally.
	for _, options := range []Options{{Dir: dir, readOnly: true}, {Dir: dir, Repair: true}, {Dir: dir}} {
		store := openTest(t, options)
		wantEqual(t, fmt.Sprintf("keys with %+v", options), len(contents(store)), want.keptKeys)
		if !options.readOnly {
			noError(t, store.Persist())
		}
		noError(t, store.Close())
	}
	report, err = Check(dir)
	noError(t, err)
	wantLen(t, "Problems after the repair", report.Problems, 0)
}
