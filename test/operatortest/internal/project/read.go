// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"errors"
	"os"
	"path/filepath"
)

// Read returns the project in dir.
//
// There are two ways to run an operator. If the project has what wherry new writes, which is make
// render, ./cmd and flags for all addresses, the rehearsal passes those flags. Any other project
// counts as migrated from controller-runtime, and gets the build that package testbuild describes.
func Read(ctx context.Context, dir string) (*Project, error) {
	rendered, err := makeRender(ctx, dir)
	isMigrated := errors.Is(err, errNoRenderTarget) || !takesAddressFlags(ctx, dir)
	if isMigrated {
		rendered, err = orDefaultOverlay(ctx, dir, rendered, err)
		return readMigrated(ctx, dir, rendered, err)
	}

	if err != nil {
		return nil, err
	}
	return Parse(dir, rendered.text)
}

// hasScaffold reports whether wherry new has written the project.
func hasScaffold(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "hack", "scaffold.txtar"))
	return err == nil
}
