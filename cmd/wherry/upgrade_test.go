// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"log"
	"os"
	"slices"

	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/rescaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// mergeScaffold is the program merge-scaffold of the scripts, whose projects have no modules. test/release runs the whole command.
func mergeScaffold() {
	merge, err := rescaffold.Plan(context.Background(), os.Stdout, ".")
	if err == nil {
		err = merge.Write(context.Background())
	}
	if err == nil && slices.Contains(os.Args, "-generate") {
		err = merge.Generate(context.Background())
	}
	if err != nil {
		log.Fatal(err)
	}
}

func recordCommand(ts *testscript.TestScript, _ bool, _ []string) {
	files, base := draft.New(ts.MkAbs(".")), scaffold.Base{}
	names, err := files.Walk(".", func(dir string) bool { return dir == ".git" })
	ts.Check(err)
	for _, name := range names {
		if scaffold.InBase(name) {
			base[name], err = files.Read(name)
			ts.Check(err)
		}
	}
	base.Record(files)
	ts.Check(files.Flush())
}

func replaceBaseCommand(ts *testscript.TestScript, _ bool, args []string) {
	files := draft.New(ts.MkAbs("."))
	record, err := scaffold.ReadRecord(files)
	ts.Check(err)
	for name, text := range record.Base {
		record.Base[name] = bytes.ReplaceAll(text, []byte(args[0]), []byte(args[1]))
	}
	record.Write(files)
	ts.Check(files.Flush())
}

func releaseCommand(ts *testscript.TestScript, _ bool, args []string) {
	files := draft.New(ts.MkAbs("."))
	if args[0] != scaffold.PlainRelease {
		record, err := scaffold.ReadRecord(files)
		ts.Check(err)
		record.Release = args[0]
		record.Write(files)
		ts.Check(files.Flush())
		return
	}
	// TestPlainRecord shows that this is what the release wrote.
	record, err := scaffold.ParseRecord([]byte("-- PROJECT --\n" + ts.ReadFile(project.ConfigFile)))
	ts.Check(err)
	var plain txtar.Archive
	for _, name := range record.Base.Names() {
		files.Write(name, record.Base[name])
		plain.Files = append(plain.Files, txtar.File{Name: name, Data: record.Base[name]})
	}
	files.Write(scaffold.BaseFile, txtar.Format(&plain))
	ts.Check(files.Flush())
}
