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

// copyDataOfRelease returns a copy of the data directory that the release with this commit wrote.
// The originals in testdata must never be regenerated.
func copyDataOfRelease(t *testing.T, release string) string {
	t.Helper()
	dir := t.TempDir()
	noError(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "format1", release))))
	return dir
}

// Data that a release wrote stays readable and writable. Each directory has a snapshot at revision
// 6, and a log with every kind of frame and write. The keys say which of the two holds them.
func TestFormat1(t *testing.T) {
	expires := time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC).Local()
	want := []KV{
		{Key: "/both", Value: []byte("new"), CreateRevision: 5, ModRevision: 7},
		{Key: "/log/binary", Value: []byte("\x00\xff\n"), CreateRevision: 9, ModRevision: 9},
		{Key: "/log/empty", Value: []byte{}, CreateRevision: 10, ModRevision: 10},
		{Key: "/log/expires", Value: []byte("soon"), CreateRevision: 11, ModRevision: 11, Expires: expires},
		{Key: "/snapshot/changed", Value: []byte("two"), CreateRevision: 2, ModRevision: 3},
		{Key: "/snapshot/expires", Value: []byte("soon"), CreateRevision: 4, ModRevision: 4, Expires: expires},
	}
	for _, release := range []string{"b45d54b", "bcd7b1e"} {
		t.Run(release, func(t *testing.T) {
			dir := copyDataOfRelease(t, release)

			store := openTest(t, Options{Dir: dir})

			var got []KV
			store.index.ascend("", "", func(v *version) bool {
				got = append(got, *kvOf(v))
				return true
			})
			if !reflect.DeepEqual(got, want) {
				t.Errorf("stored keys:\ngot  %v\nwant %v", got, want)
			}
			wantEqual(t, "Revision()", store.Revision(), 11)
			wantEqual(t, "CompactRevision()", store.CompactRevision(), 7)
			// A note would mean that the snapshot or the end of the log was skipped.
			wantLen(t, "Notes()", store.Notes(), 0)

			// The history still has the key that revision 8 deleted.
			past, err := store.viewAt(7, "")
			noError(t, err)
			if past.get("/deleted") == nil {
				t.Error("/deleted is missing at revision 7")
			}

			// An update, conditional on the key's ModRevision, survives a restart.
			put(t, store, "/both", "newer", 7)
			noError(t, store.Close())
			reopened := contents(openTest(t, Options{Dir: dir}))
			wantEqual(t, "keys after a restart", len(reopened), len(want))
			wantEqual(t, "/both after a restart", reopened["/both"], "newer")
		})
	}
}
