// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

// Read returns the project in dir.
//
// There are two ways to run an operator. If the project has what wherry new writes, which is make
// render, ./cmd and flags for all addresses, the rehearsal passes those flags. Any other project
// counts as migrated from controller-runtime, and gets the build that package testbuild describes.
func Read(ctx context.Context, dir string) (*Project, error) {
	text, renderErr := makeRender(ctx, dir)
	if errors.Is(renderErr, errNoRenderTarget) || !takesAddressFlags(ctx, dir) {
		return readMigrated(ctx, dir, text, renderErr)
	}
	if renderErr != nil {
		return nil, renderErr
	}
	return Parse(dir, text)
}

var errNoRenderTarget = errors.New("the project has no make target render")

// makeRender returns the output of make render, or errNoRenderTarget.
func makeRender(ctx context.Context, dir string) ([]byte, error) {
	if _, err := os.Stat(filepath.Clean(dir)); err != nil {
		return nil, fmt.Errorf("%w: set Dir in operatortest.Options to the project's root directory", err)
	}
	if !hasScaffold(dir) && lacksRenderTarget(ctx, dir) {
		return nil, errNoRenderTarget
	}
	return process.Output(ctx, dir, "make", "--silent", "--no-print-directory", "render")
}

// noRenderRule matches make's error for the missing target, with the quotes of GNU make 3 and 4. It
// does not match the error of a make that a recipe calls, which begins with "make[1]:".
var noRenderRule = regexp.MustCompile("(?m)^g?make: \\*\\*\\* No rule to make target [`']render'\\.")

// lacksRenderTarget asks make instead of reading the Makefile, because the target can be in an
// included file. It turns off the built-in rules, one of which would copy a render.sh to render.
func lacksRenderTarget(ctx context.Context, dir string) bool {
	cmd := exec.CommandContext(ctx, "make", "--dry-run", "--no-builtin-rules", "render")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=", "MAKELEVEL=0", "LC_ALL=C") // make translates its errors
	cmd.WaitDelay = process.OutputDelay

	answer, err := cmd.CombinedOutput()
	return errors.Is(err, exec.ErrNotFound) || noRenderRule.Match(answer)
}

// hasScaffold reports whether wherry new has written the project.
func hasScaffold(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "hack", "scaffold.txtar"))
	return err == nil
}
