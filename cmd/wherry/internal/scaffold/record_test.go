// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"go/format"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// A project keeps a record of its scaffold as it was generated. "wherry upgrade --scaffold" uses
// that as the base of a three-way merge, so the records of all releases must stay readable.

// Release 0.6.0 wrote its record as plain text, which users may have edited by accident. ParseRecord
// therefore reads only its PROJECT entry, and generates the other files again.
func TestPlainRecord(t *testing.T) {
	tests := map[string]struct {
		project      New
		wantChecksum string // of the files that release 0.6.0 really wrote, without PROJECT
	}{
		"webhooks": {
			project:      New{Module: "example.com/backup", Group: "storage.acme.io", Kind: "Backup", Webhooks: true},
			wantChecksum: "fb148dec7005461e",
		},
		"cluster-scoped": {
			project: New{
				Module: "example.com/you/Net_Box/v2", Group: "apps.example.org", Kind: "IPPool2",
				Version: "v2", ClusterScoped: true, Webhooks: true,
			},
			wantChecksum: "16da905b5aa4ad90",
		},
		"custom plural": {
			project:      New{Module: "zoo", Group: "acme.io", Kind: "Redis", Plural: "redises"},
			wantChecksum: "e3f7864d776889f3",
		},
		"no kind": {project: New{Module: "example.com/labeler"}, wantChecksum: "dab462e1b122de93"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			drafted, err := tc.project.Draft(t.TempDir())
			must(t, err)
			projectFile := BaseOf(drafted.Files)[project.ConfigFile]
			plainRecord := "-- Makefile --\nedited\n-- PROJECT --\n" + string(projectFile)

			record, err := ParseRecord([]byte(plainRecord))

			must(t, err)
			delete(record.Base, project.ConfigFile)
			var archive txtar.Archive
			for _, path := range record.Base.Names() {
				data := withReleasedPath(t, path, record.Base[path])
				archive.Files = append(archive.Files, txtar.File{Name: path, Data: data})
			}
			restored := txtar.Format(&archive)
			if got := fmt.Sprintf("%.8x", sha256.Sum256(restored)); got != tc.wantChecksum {
				t.Errorf("checksum = %s, want %s, for:\n%s", got, tc.wantChecksum, restored)
			}
		})
	}
}

// withReleasedPath returns a file as it would be with the module path of release 0.6.0.
func withReleasedPath(t *testing.T, name string, text []byte) []byte {
	// The path is split so that a search and replace of the module path does not change it.
	const released = "github.com/" + "wherry-dev/wherry"
	if origin.Root == released {
		return text
	}

	text = bytes.ReplaceAll(text, []byte(origin.Root), []byte(released))
	if !strings.HasSuffix(name, ".go") {
		return text
	}
	sorted, err := format.Source(text) // the other path may sort differently among the imports
	must(t, err)
	return sorted
}

// packedRecord is TestPackedRecord's record as release 0.7.0 wrote it: compressed, and in base64.
const packedRecord = "-- scaffold.txtar.gz.base64 --\n" +
	"H4sIAAAAAAACAzPQM9cz4NLVVUhKLE7VDwjy93J1DlHQ1eXKSy0HCRcUpZZl5pcWI0vl56RwAQBeKMV0OAAAAA==\n"

// A packed record is read back unchanged, whether this release or 0.7.0 wrote it.
func TestPackedRecord(t *testing.T) {
	want := Record{
		Release:  "0.7.0",
		Base:     Base{"PROJECT": []byte("new\n")},
		Previous: Base{"PROJECT": []byte("old\n")},
	}
	files := draft.New(t.TempDir())
	want.Write(files)
	written, err := files.Read(BaseFile)
	must(t, err)

	for name, text := range map[string]string{
		"just written":     string(written),
		"written by 0.7.0": packedRecord,
		"with CRLF":        strings.ReplaceAll(packedRecord, "\n", "\r\n"),
	} {
		got, err := ParseRecord([]byte(text))
		must(t, err)
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: ParseRecord() = %q, want %q", name, got, want)
		}
	}

	// Recording the base of a new project replaces the whole record.
	want.Base.Record(files)
	got, err := ReadRecord(files)
	must(t, err)
	if got.Release != origin.Number || len(got.Previous) > 0 {
		t.Errorf("new record = %q, want release %s and no previous base", got, origin.Number)
	}
}

func TestDamagedRecordIsRejected(t *testing.T) {
	edited := []byte(packedRecord)
	edited[len(edited)/2] ^= 'a' ^ 'A' // changes the case of one letter

	for name, text := range map[string]string{
		"empty":          "",
		"no PROJECT":     "-- Makefile --\n",
		"truncated":      packedRecord[:len(packedRecord)-9],
		"edited":         string(edited),
		"merge conflict": packedRecord + "<<<<<<< HEAD\n",
	} {
		_, err := ParseRecord([]byte(text))
		if err == nil || !strings.Contains(err.Error(), "is damaged") {
			t.Errorf("%s: got error %v, want one that the record is damaged", name, err)
		}
	}
}
