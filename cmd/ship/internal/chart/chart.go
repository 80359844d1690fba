// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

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

// Make generates a chart from dist/install.yaml of the project in dir, and replaces dist/chart with
// it. It writes progress and warnings to out.
//
// Make fails unless Helm renders the installer's objects from the new chart. If the chart cannot be
// generated or checked, dist/chart is left unchanged.
func Make(ctx context.Context, out io.Writer, dir string) error {
	in, err := readInstaller(dir)
	if err != nil {
		return err
	}
	files, err := in.chartFiles()
	if err != nil {
		return err
	}

	// Write and check the chart next to dist/chart, so that a rename can move it into place.
	tempDir, err := os.MkdirTemp(filepath.Join(dir, "dist"), ".chart-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(tempDir) }() // a leftover does no harm

	draft := filepath.Join(tempDir, in.project)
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

	_, err = fmt.Fprintln(out, "Wrote dist/chart. Helm renders the objects of dist/install.yaml from it. "+
		"Its settings are in dist/chart/values.yaml.")
	if err != nil {
		return err
	}
	return warnOfLargeRelease(out, files, rendered)
}

// replace moves the directory draft to target. An existing target is first renamed to backup, and
// is restored if draft cannot be moved.
func replace(target, draft, backup string) error {
	if err := os.Rename(target, backup); errors.Is(err, fs.ErrNotExist) {
		return os.Rename(draft, target)
	} else if err != nil {
		return err
	}

	if err := os.Rename(draft, target); err != nil {
		return errors.Join(err, os.Rename(backup, target))
	}
	return nil
}
