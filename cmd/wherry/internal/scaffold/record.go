// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

const (
	packedEntry   = "scaffold.txtar.gz.base64"
	recordComment = "This is the scaffold without your edits. wherry upgrade --scaffold needs it as the base of its merge.\n" +
		"Commit this file, and do not edit it. It is packed, so that replacing a text in all files does not change it.\n" +
		"To read it: sed '1,/^-- /d' " + BaseFile + " | base64 --decode | gunzip\n"
)

// A Record is the unedited copy of the scaffold that a project keeps in its BaseFile. wherry
// upgrade --scaffold reads it to find out what has changed in the templates since.
//
// The file is a txtar archive with a single entry, which is another txtar archive, compressed with
// gzip and encoded in base64. The encoding protects it from a project-wide search and replace. The
// inner archive has Release as its comment, the files of Base under base/, and the files of
// Previous under previous/. A file can also hold just the files of Base, as plain text.
type Record struct {
	// Release is the Wherry release that wrote the record, or empty if it is plain text. Write
	// defaults it to this command's release.
	Release string
	// Base is the scaffold that the project received most recently.
	Base Base
	// Previous is the scaffold that preceded Base, if known. The difference between the two is what
	// the last merge offered.
	Previous Base
}

// ReadRecord returns the Record of a project. If it has none, the error is fs.ErrNotExist.
func ReadRecord(files *draft.Draft) (Record, error) {
	text, err := files.Read(BaseFile)
	if err != nil {
		return Record{}, err
	}
	return ParseRecord(text)
}

// ParseRecord parses a BaseFile in the format of any release.
func ParseRecord(text []byte) (record Record, err error) {
	entries := entriesOf(txtar.Parse(text), "")
	switch {
	case bytes.Contains(text, []byte("\n<<<<<<< ")):
		err = errors.New("it has conflict markers")
	case entries[packedEntry] != nil:
		record, err = unpack(entries[packedEntry])
	case entries[project.ConfigFile] != nil:
		record = Record{Base: entries}
	}

	if err == nil && record.Base[project.ConfigFile] == nil {
		err = errors.New("it does not contain a PROJECT file")
	}
	if err != nil {
		return Record{}, fmt.Errorf("%s is damaged: %w; restore it from version control", BaseFile, err)
	}
	return record, nil
}

// entriesOf returns the files of archive whose names begin with prefix, with the prefix removed.
func entriesOf(archive *txtar.Archive, prefix string) Base {
	entries := Base{}
	for _, file := range archive.Files {
		if name, ok := strings.CutPrefix(file.Name, prefix); ok {
			entries[name] = file.Data
		}
	}
	return entries
}

// unpack decodes the inner archive of a BaseFile.
func unpack(packed []byte) (Record, error) {
	reader, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(packed)))
	if err != nil {
		return Record{}, err
	}
	text, err := io.ReadAll(reader) // reading to the end verifies gzip's checksum
	if err != nil {
		return Record{}, err
	}

	archive := txtar.Parse(text)
	return Record{
		Release:  strings.TrimSpace(string(archive.Comment)),
		Base:     entriesOf(archive, "base/"),
		Previous: entriesOf(archive, "previous/"),
	}, nil
}

// Write writes r into the project's BaseFile.
func (r Record) Write(files *draft.Draft) {
	inner := txtar.Archive{Comment: []byte(cmp.Or(r.Release, origin.Number))}
	for _, name := range r.Base.Names() {
		inner.Files = append(inner.Files, txtar.File{Name: "base/" + name, Data: r.Base[name]})
	}
	for _, name := range r.Previous.Names() {
		inner.Files = append(inner.Files, txtar.File{Name: "previous/" + name, Data: r.Previous[name]})
	}

	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, _ = writer.Write(txtar.Format(&inner)) // writing to a bytes.Buffer cannot fail
	_ = writer.Close()

	const lineLength = 120
	lines := slices.Collect(slices.Chunk(base64.StdEncoding.AppendEncode(nil, compressed.Bytes()), lineLength))
	entry := txtar.File{Name: packedEntry, Data: bytes.Join(lines, []byte("\n"))}
	files.Write(BaseFile, txtar.Format(&txtar.Archive{Comment: []byte(recordComment), Files: []txtar.File{entry}}))
}
