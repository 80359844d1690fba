// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/storage"
)

// wantUntouched checks at the end of the test that no file in dir was created, changed or removed.
func wantUntouched(t *testing.T, dir string) {
	read := func() map[string]string {
		names, err := OS().Names(dir)
		noError(t, err)
		all := map[string]string{}
		for _, name := range names {
			data, err := os.ReadFile(filepath.Join(dir, name))
			noError(t, err)
			all[name] = string(data)
		}
		return all
	}
	before := read()
	t.Cleanup(func() {
		if !maps.Equal(read(), before) {
			t.Error("the folder was changed")
		}
	})
}

func TestReadOnly(t *testing.T) {
	dir := releasedFolder(t, "bcd7b1e")
	for _, name := range []string{lockName, snapshotName(9) + ".tmp"} {
		noError(t, os.WriteFile(filepath.Join(dir, name), []byte("1\n"), 0o600))
	}
	wantUntouched(t, dir)
	s := openTest(t, Options{Dir: dir, Mode: Relaxed, ReadOnly: true})
	if keys, bytes := s.Size(); keys != 6 || bytes != 17 || s.Mode() != Relaxed {
		t.Errorf("%d keys, %d bytes, mode %s", keys, bytes, s.Mode())
	}
	for limit, want := range map[int]int{0: 3, 2: 2, 4: 3} {
		if kvs, count, rev := s.Range("/log/", limit); len(kvs) != want || kvs[0].Key != "/log/binary" || count != 3 || rev != 11 {
			t.Errorf("limit %d: %d of %d keys at %d", limit, len(kvs), count, rev)
		}
	}
	_, putErr := s.Put(t.Context(), "/new", nil, 0)
	_, restoreErr := s.Restore(t.Context(), s.Snapshot(), nil)
	for i, err := range []error{putErr, restoreErr, s.Compact(9), s.Persist()} {
		if !errors.Is(err, ErrReadOnly) {
			t.Errorf("write %d: %v", i, err)
		}
	}
	var inUse *InUseError
	if _, err := Check(dir); !errors.As(err, &inUse) {
		t.Errorf("a folder in use: %v", err)
	}
	for _, o := range []Options{{Mode: Memory}, {Dir: t.TempDir(), Repair: true}, {Dir: filepath.Join(dir, "missing")}} {
		o.ReadOnly = true
		if _, err := Open(o); err == nil {
			t.Errorf("%+v was accepted", o)
		}
	}
}

func TestCheckReadsEveryFile(t *testing.T) {
	for name, want := range map[string]struct{ problems, notes int }{
		segmentName(1):  {1, 0}, // Open does not need it
		snapshotName(6): {1, 1},
		segmentName(2):  {0, 1}, // an incomplete write
	} {
		dir := releasedFolder(t, "bcd7b1e")
		info, err := os.Stat(filepath.Join(dir, name))
		noError(t, err)
		noError(t, os.Truncate(filepath.Join(dir, name), info.Size()-1))
		wantUntouched(t, dir)
		r, err := Check(dir)
		if err != nil || len(r.Problems) != want.problems || len(r.Notes) != want.notes || r.Keys != 6 || r.Segments != 2 || r.Snapshots != 1 {
			t.Errorf("%s is too short: %+v, %v", name, r, err)
		}
	}
}

func TestCheckAfterRepairInPlace(t *testing.T) {
	dir, _, _ := damaged(t)
	noError(t, openTest(t, Options{Dir: dir, Repair: true}).Close())
	if r, err := Check(dir); err != nil || len(r.Problems) > 0 {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestRepairToAnotherFolder(t *testing.T) {
	dir, before, rev := damaged(t)
	wantUntouched(t, dir)
	if r, err := Check(dir); err != nil || len(r.Problems) != 1 {
		t.Errorf("Check: %+v, %v", r, err)
	}
	out := filepath.Join(t.TempDir(), "repaired")
	r, err := Repair(dir, out)
	if err != nil || r.Dir != out || r.DroppedWrites != 19 || r.Keys != len(before) {
		t.Fatalf("Repair: %+v, %v", r, err)
	}
	for _, used := range []string{out, dir} {
		if _, err := Repair(dir, used); err == nil {
			t.Errorf("the store in %s was overwritten", used)
		}
	}
	s := openTest(t, Options{Dir: out})
	if got := contents(s); !maps.Equal(got, before) || s.CompactRevision() <= rev {
		t.Errorf("%d keys from revision %d, want %d above %d", len(got), s.CompactRevision(), len(before), rev)
	}
	put(t, s, "/new", "value", 0)
}

func TestReaderChangesAListedObject(t *testing.T) {
	for _, c := range []struct{ noSharing, noNewFunc, found bool }{{found: true}, {noSharing: true}, {noNewFunc: true}} {
		s, err := Open(Options{Mode: Memory, Check: true, NoSharing: c.noSharing})
		noError(t, err)
		o := newTestStorageOn(t, s).opts
		if c.noNewFunc {
			o.NewFunc = nil
		}
		st, err := NewStorage(s, o)
		noError(t, err)
		pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p", Labels: map[string]string{"k": "stored"}}}
		noError(t, st.Create(t.Context(), "/pods/a/p", pod, nil, 0))
		labels := func() map[string]string {
			var list example.PodList
			noError(t, st.GetList(t.Context(), "/pods/", storage.ListOptions{Recursive: true, Predicate: storage.Everything}, &list))
			return list.Items[0].Labels
		}
		first := labels()
		noError(t, s.Verify())
		first["k"] = "changed"
		if got := labels()["k"]; !c.found && got != "stored" {
			t.Errorf("%+v: the next reader sees %q", c, got)
		}
		for _, err := range []error{s.Verify(), s.Close()} {
			if (err != nil) != c.found || c.found && !strings.Contains(err.Error(), "/pods/a/p") {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}
