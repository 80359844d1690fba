// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"
)

// releasedFolder returns a copy of a data folder that a release has written. Those are never written again.
func releasedFolder(t *testing.T, release string) string {
	t.Helper()
	dir := t.TempDir()
	noError(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "format1", release))))
	return dir
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestFormat1 opens folders with a snapshot at revision 6, and a log with every kind of frame and write.
func TestFormat1(t *testing.T) {
	never, expires := time.Time{}, time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC).Local()
	want := []KV{
		{"/both", []byte("new"), 5, 7, never},
		{"/log/binary", []byte("\x00\xff\n"), 9, 9, never},
		{"/log/empty", []byte{}, 10, 10, never},
		{"/log/expires", []byte("soon"), 11, 11, expires},
		{"/snapshot/changed", []byte("two"), 2, 3, never},
		{"/snapshot/expires", []byte("soon"), 4, 4, expires},
	}
	for _, release := range []string{"b45d54b", "bcd7b1e"} {
		t.Run(release, func(t *testing.T) {
			dir := releasedFolder(t, release)
			s := openTest(t, Options{Dir: dir})
			var got []KV
			s.index.ascend("", "", func(v *version) bool {
				got = append(got, *kvOf(v))
				return true
			})
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got  %v\nwant %v", got, want)
			}
			// A note would mean that the snapshot or the end of the log was skipped.
			if s.Revision() != 11 || s.CompactRevision() != 7 || len(s.Notes()) > 0 {
				t.Errorf("revisions %d to %d, want 7 to 11; notes %q", s.CompactRevision(), s.Revision(), s.Notes())
			}
			if v, err := s.viewAt(7, ""); err != nil || v.get("/deleted") == nil {
				t.Errorf("history lacks the deleted key: %v", err)
			}
			put(t, s, "/both", "newer", 7)
			noError(t, s.Close())
			if got := contents(openTest(t, Options{Dir: dir})); len(got) != len(want) || got["/both"] != "newer" {
				t.Errorf("after a write and a restart: %q", got)
			}
		})
	}
}
