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

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/rescaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// This file has the script commands for testing "wherry upgrade --scaffold"; see TestScript. That
// upgrade is a three-way merge of the user's files, the current templates, and a base: the files as
// they were generated, which the project keeps in a record.

// mergeScaffold is the main function of "merge-scaffold [-generate]". It runs only the merge, because
// the scripts' projects have no modules to upgrade. test/release runs the whole command.
func mergeScaffold() {
	ctx := context.Background()
	merge, err := rescaffold.Plan(ctx, os.Stdout, ".")
	if err != nil {
		log.Fatal(err)
	}
	if err := merge.Write(ctx); err != nil {
		log.Fatal(err)
	}

	if slices.Contains(os.Args, "-generate") {
		if err := merge.Generate(ctx); err != nil {
			log.Fatal(err)
		}
	}
}

// recordCommand implements "record", which makes the project's current files its base.
func recordCommand(ts *testscript.TestScript, _ bool, _ []string) {
	files := draft.New(ts.MkAbs("."))
	names, err := files.Walk(".", func(dir string) bool { return dir == ".git" })
	ts.Check(err)

	base := scaffold.Base{}
	for _, name := range names {
		if scaffold.InBase(name) {
			base[name], err = files.Read(name)
			ts.Check(err)
		}
	}
	base.Record(files)
	ts.Check(files.Flush())
}

// replaceBaseCommand implements "replace-base OLD NEW", which edits every file of the base.
func replaceBaseCommand(ts *testscript.TestScript, _ bool, args []string) {
	oldText, newText := []byte(args[0]), []byte(args[1])
	files := draft.New(ts.MkAbs("."))
	record, err := scaffold.ReadRecord(files)
	ts.Check(err)

	for name, text := range record.Base {
		record.Base[name] = bytes.ReplaceAll(text, oldText, newText)
	}
	record.Write(files)
	ts.Check(files.Flush())
}

// releaseCommand implements "release NUMBER", which pretends that this release wrote the record.
func releaseCommand(ts *testscript.TestScript, _ bool, args []string) {
	files := draft.New(ts.MkAbs("."))
	record, err := scaffold.ReadRecord(files)
	ts.Check(err)
	record.Release = args[0]
	record.Write(files)
	ts.Check(files.Flush())
}
