// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package chart makes a Helm chart of a project's installer, and warns if either is too large to install.
//
// The installer's objects are data files of the chart, so Helm never reads their text as a template. The templates in the folder
// files are the same for every project. They load the objects, change the fields that values ask for, and print them.
package chart

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Make replaces dist/chart of the project in dir with a chart of dist/install.yaml, and tells out about it.
// It fails unless Helm renders the installer's objects from that chart. After a failure, dist/chart is as it was.
func Make(ctx context.Context, out io.Writer, dir string) error {
	in, err := readInstaller(dir)
	if err != nil {
		return err
	}
	files, err := in.chartFiles()
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Join(dir, "dist"), ".chart-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }() // a leftover does no harm
	draft := filepath.Join(work, in.project)
	if err := files.write(draft); err != nil {
		return err
	}
	rendered, err := in.check(ctx, out, draft)
	if err != nil {
		return fmt.Errorf("dist/chart was not changed: %w", err)
	}
	if err := replace(filepath.Join(dir, "dist", "chart"), draft, draft+".old"); err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, "Wrote dist/chart. Helm renders the objects of dist/install.yaml from it. Its settings are in dist/chart/values.yaml.")
	if err != nil {
		return err
	}
	return warnOfLargeRelease(out, files, rendered)
}

// replace moves the folder target to aside, and draft into its place.
func replace(target, draft, aside string) error {
	if err := os.Rename(target, aside); errors.Is(err, fs.ErrNotExist) {
		return os.Rename(draft, target)
	} else if err != nil {
		return err
	}
	if err := os.Rename(draft, target); err != nil {
		return errors.Join(err, os.Rename(aside, target))
	}
	return nil
}
