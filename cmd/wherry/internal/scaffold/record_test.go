// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"go/format"
	"maps"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// TestPlainRecord checks that the base of release 0.6.0 is restored from its names alone. The sums are those of the files that the
// command of that release has written for these projects, without the comment and the entry PROJECT.
func TestPlainRecord(t *testing.T) {
	for want, n := range map[string]New{
		"fb148dec7005461e": {Module: "example.com/backup", Group: "storage.acme.io", Kind: "Backup", Webhooks: true},
		"16da905b5aa4ad90": {
			Module: "example.com/you/Net_Box/v2", Group: "apps.example.org", Kind: "IPPool2", Version: "v2", ClusterScoped: true, Webhooks: true,
		},
		"e3f7864d776889f3": {Module: "zoo", Group: "acme.io", Kind: "Redis", Plural: "redises"},
		"dab462e1b122de93": {Module: "example.com/labeler"},
	} {
		p, err := n.Draft(t.TempDir())
		must(t, err)
		record, err := ParseRecord([]byte("-- Makefile --\nedited\n-- PROJECT --\n" + string(BaseOf(p.Files)[project.ConfigFile])))
		must(t, err)
		delete(record.Base, project.ConfigFile)
		var archive txtar.Archive
		for _, name := range record.Base.Names() {
			archive.Files = append(archive.Files, txtar.File{Name: name, Data: withReleasedPath(t, name, record.Base[name])})
		}
		if got := fmt.Sprintf("%.8x", sha256.Sum256(txtar.Format(&archive))); got != want {
			t.Errorf("%s: the sum is %s, want %s:\n%s", n.Module, got, want, txtar.Format(&archive))
		}
	}
}

// withReleasedPath returns a file as it would be with the module path of release 0.6.0.
func withReleasedPath(t *testing.T, name string, text []byte) []byte {
	const released = "github.com/" + "wherry-dev/wherry" // in two parts, so that a move to another path leaves it
	if origin.Root == released {
		return text
	}

	text = bytes.ReplaceAll(text, []byte(origin.Root), []byte(released))
	if !strings.HasSuffix(name, ".go") {
		return text
	}
	sorted, err := format.Source(text)
	must(t, err)
	return sorted
}

// packedRecord has the format of release 0.7.0, which must keep opening.
const packedRecord = "-- scaffold.txtar.gz.base64 --\n" +
	"H4sIAAAAAAACAzPQM9cz4NLVVUhKLE7VDwjy93J1DlHQ1eXKSy0HCRcUpZZl5pcWI0vl56RwAQBeKMV0OAAAAA==\n"

func TestPackedRecord(t *testing.T) {
	want := Record{Release: "0.7.0", Base: Base{"PROJECT": []byte("new\n")}, Previous: Base{"PROJECT": []byte("old\n")}}
	files := draft.New(t.TempDir())
	want.Write(files)
	written, err := files.Read(BaseFile)
	must(t, err)
	for _, text := range []string{string(written), packedRecord, strings.ReplaceAll(packedRecord, "\n", "\r\n")} {
		got, err := ParseRecord([]byte(text))
		must(t, err)
		if got.Release != want.Release || !maps.EqualFunc(got.Base, want.Base, bytes.Equal) ||
			!maps.EqualFunc(got.Previous, want.Previous, bytes.Equal) {
			t.Errorf("got %q from\n%s", got, text)
		}
	}

	want.Base.Record(files)
	got, err := ReadRecord(files)
	if err != nil || got.Release != origin.Number || len(got.Previous) > 0 {
		t.Errorf("a new project has %q, %v", got, err)
	}

	edited := []byte(packedRecord)
	edited[len(edited)/2] ^= 'a' ^ 'A'
	cut := packedRecord[:len(packedRecord)-9]
	for _, text := range []string{"", "-- Makefile --\n", cut, string(edited), packedRecord + "<<<<<<< HEAD\n"} {
		_, err := ParseRecord([]byte(text))
		if err == nil || !strings.Contains(err.Error(), "is damaged") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
