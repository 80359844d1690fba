// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"compress/gzip"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"go/format"
	"io"
	"slices"
	"strings"
	"text/template"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

const (
	// PlainRelease is the one release that wrote BaseFile as plain text.
	PlainRelease = "0.6.0"

	packedEntry   = "scaffold.txtar.gz.base64"
	recordComment = "This is the scaffold without your edits. wherry upgrade --scaffold needs it as the base of its merge.\n" +
		"Commit this file, and do not edit it. It is packed, so that replacing a text in all files does not change it.\n" +
		"To read it: sed '1,/^-- /d' " + BaseFile + " | base64 --decode | gunzip\n"
)

// plainBase is the template of the Base that PlainRelease recorded.
//
//go:embed base-0.6.0.txtar
var plainBase string

// A Record is what a project keeps in BaseFile.
//
// That file is a txtar archive with one entry, which is another archive, compressed with gzip and encoded in base64. The comment of the
// inner archive is Release. Its files are those of Base below base/, and those of Previous below previous/.
type Record struct {
	// Release is the number of the Wherry that wrote the record. Write takes that of this command if it is empty.
	Release string
	// Base is the scaffold that the project got last.
	Base Base
	// Previous is the scaffold that the project had before that, if it is known. The two tell what the last merge has offered.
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

// ParseRecord returns the Record in a BaseFile of any release.
func ParseRecord(text []byte) (record Record, err error) {
	entries := entriesOf(txtar.Parse(text), "")
	switch {
	case bytes.Contains(text, []byte("\n<<<<<<< ")):
		err = errors.New("it has conflict markers")
	case entries[packedEntry] != nil:
		record, err = unpack(entries[packedEntry])
	case entries[project.ConfigFile] != nil:
		record, err = restorePlain(entries[project.ConfigFile])
	}
	if err == nil && record.Base[project.ConfigFile] == nil {
		err = errors.New("it lacks the file PROJECT")
	}
	if err != nil {
		return Record{}, fmt.Errorf("%s is damaged: %w; restore it from version control", BaseFile, err)
	}
	return record, nil
}

// entriesOf returns the files of an archive whose names have a prefix, without it.
func entriesOf(archive *txtar.Archive, prefix string) Base {
	entries := Base{}
	for _, file := range archive.Files {
		if name, ok := strings.CutPrefix(file.Name, prefix); ok {
			entries[name] = file.Data
		}
	}
	return entries
}

func unpack(packed []byte) (Record, error) {
	reader, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(packed)))
	if err != nil {
		return Record{}, err
	}
	text, err := io.ReadAll(reader) // it verifies gzip's checksum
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

// restorePlain returns the Record that PlainRelease wrote for a project with the names in a file PROJECT.
//
// The other files in a plain record cannot be trusted. Whoever replaces the memory limit in all files of a project replaces it there
// too. A merge would take the new limit for that of the old scaffold, and "fix" it. The history of the repository is no help, because
// the edit may be older than the first commit of the record. Edited names do no harm: today's scaffold is written with the same ones.
func restorePlain(configFile []byte) (Record, error) {
	config, err := project.ParseConfig(configFile)
	if err != nil {
		return Record{}, err
	}
	values := project.Values{Module: config.Module(), Project: config.Name()}
	if own := config.Own(); len(own) > 0 {
		values = (&project.Project{Config: config}).Values(own[0])
		values.Webhooks = Like(config).Webhooks
	}
	var text bytes.Buffer
	err = template.Must(template.New(PlainRelease).Parse(plainBase)).Execute(&text, values)
	if err != nil {
		return Record{}, err
	}
	base := entriesOf(txtar.Parse(text.Bytes()), "")
	base[project.ConfigFile] = configFile
	const program = project.Program + "/main.go"
	base[program], err = format.Source(base[program]) // the order of the imports depends on the names
	return Record{Release: PlainRelease, Base: base}, err
}

// Write writes the Record into a project.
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
	_, _ = writer.Write(txtar.Format(&inner)) // a buffer takes everything
	_ = writer.Close()

	const lineLength = 120
	lines := slices.Collect(slices.Chunk(base64.StdEncoding.AppendEncode(nil, compressed.Bytes()), lineLength))
	entry := txtar.File{Name: packedEntry, Data: bytes.Join(lines, []byte("\n"))}
	files.Write(BaseFile, txtar.Format(&txtar.Archive{Comment: []byte(recordComment), Files: []txtar.File{entry}}))
}
