// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"reflect"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// A project keeps a record of its scaffold as it was generated. "wherry upgrade --scaffold" uses
// that as the base of a three-way merge, so the records of all releases must stay readable.

// Release 0.6.0 wrote its record as plain text.
func TestPlainRecord(t *testing.T) {
	record, err := ParseRecord([]byte("-- Makefile --\nall:\n-- PROJECT --\nversion: 3\n"))

	must(t, err)
	if record.Release != "" || string(record.Base["Makefile"]) != "all:\n" || len(record.Base) != 2 {
		t.Errorf("got %q, want both files, and no release", record)
	}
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
