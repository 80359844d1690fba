// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"log"
	"os"
	"slices"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/rescaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// mergeScaffold is the program merge-scaffold of the scripts, whose projects have no modules. test/release runs the whole command.
func mergeScaffold() {
	merge, err := rescaffold.Plan(context.Background(), os.Stdout, ".")
	if err == nil {
		err = merge.Write()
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
