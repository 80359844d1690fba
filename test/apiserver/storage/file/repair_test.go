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

// threeSegments returns a folder with ten keys in each of three segments, and none in its snapshot.
func threeSegments(t *testing.T) string {
	dir := t.TempDir()
	s := openTest(t, Options{Dir: dir, Mode: Relaxed})
	for i := range 30 {
		if i == 10 || i == 20 {
			noError(t, s.Persist())
		}
		put(t, s, fmt.Sprintf("/k/%02d", i), "value", 0)
	}
	noError(t, s.Close())
	return dir
}

func flipByte(at int) func(name string) error {
	return func(name string) error {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		data[at] ^= 1
		return os.WriteFile(name, data, 0o600)
	}
}

func TestSegmentsBeforeTheDamageAreKept(t *testing.T) {
	for kind, c := range map[string]struct {
		damage   func(name string) error
		readable int // writes that remain in the file
	}{
		"magic":    {flipByte(0), 10},
		"checksum": {flipByte(40), 10},
		"empty":    {func(name string) error { return os.Truncate(name, 0) }, 0},
		"short":    {func(name string) error { return os.Truncate(name, 30) }, 0},
		"missing":  {os.Remove, 0},
	} {
		for i := range 3 {
			if kind == "missing" && i == 2 {
				continue // no file says that there was a later one
			}
			t.Run(fmt.Sprint(kind, i+1), func(t *testing.T) {
				name := filepath.Join(threeSegments(t), segmentName(uint64(i+1)))
				noError(t, c.damage(name))
				wantSaved(t, name, 10*i, 10*(2-i)+c.readable)
			})
		}
	}
}

// wantSaved reads the folder of a damaged file in every way.
func wantSaved(t *testing.T, name string, keys, dropped int) {
	dir := filepath.Dir(name)
	_, err := Open(Options{Dir: dir})
	if corrupt, ok := errors.AsType[*CorruptError](err); !ok || corrupt.File != name {
		t.Fatalf("Open: %v", err)
	}
	r, err := Check(dir)
	if err != nil || r.Keys != keys || len(r.Problems) != 1 || !strings.HasPrefix(r.Problems[0], name) ||
		strings.Contains(r.Problems[0], "apiserver repair") {
		t.Errorf("Check: %+v, %v; want %d keys and only the damage", r, err, keys)
	}
	r, err = Repair(dir, t.TempDir())
	if err != nil || r.Keys != keys || r.DroppedWrites != dropped || !strings.Contains(fmt.Sprint(r.Notes), "unknown") {
		t.Errorf("Repair: %+v, %v; want %d keys, %d dropped writes and an unknown loss", r, err, keys, dropped)
	}
	for _, o := range []Options{{Dir: dir, ReadOnly: true}, {Dir: dir, Repair: true}, {Dir: dir}} {
		s := openTest(t, o)
		if got := len(contents(s)); got != keys {
			t.Errorf("ReadOnly %t, Repair %t: %d keys, want %d", o.ReadOnly, o.Repair, got, keys)
		}
		if !o.ReadOnly {
			noError(t, s.Persist())
		}
		noError(t, s.Close())
	}
	if r, err := Check(dir); err != nil || len(r.Problems) > 0 {
		t.Errorf("Check after the repair: %+v, %v", r, err)
	}
}

func TestOnlyHeaderIsDamaged(t *testing.T) {
	dir := t.TempDir()
	s := openTest(t, Options{Dir: dir})
	put(t, s, "/a", "value", 0)
	noError(t, s.Close())
	name := filepath.Join(dir, segmentName(1))
	noError(t, flipByte(0)(name))
	wantSaved(t, name, 0, 1)
}

func TestRepairStaysOutOfItsSource(t *testing.T) {
	dir, link := threeSegments(t), filepath.Join(t.TempDir(), "link")
	sub := filepath.Join(dir, "sub")
	noError(t, errors.Join(os.Mkdir(sub, 0o700), os.Symlink(sub, link)))
	t.Chdir(link)
	for _, out := range []string{filepath.Join(sub, "a", "b"), filepath.Join(link, "c"), "d", link} {
		if _, err := Repair(dir, out); err == nil || !strings.Contains(err.Error(), "outside") {
			t.Errorf("to %s: %v", out, err)
		}
	}
	noError(t, os.Remove(sub)) // it is still empty
	_, err := Repair(dir, dir+"-saved")
	noError(t, err)
}

func TestFailedRepairLeavesNoFolder(t *testing.T) {
	parent := t.TempDir()
	if _, err := Repair(threeSegments(t), filepath.Join(parent, "new", strings.Repeat("x", 300))); err == nil {
		t.Error("a name that is too long was accepted")
	}
	noError(t, os.Remove(parent)) // it is still empty
}
