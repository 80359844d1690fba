// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

const (
	defaultOverlay = "config/default"

	// renderAdvice is the start of the advice for a project whose manifests cannot be tested as they
	// are.
	renderAdvice = "add a target render to the Makefile that prints"
)

// A rendering is the output of the command that prints a project's manifests.
type rendering struct {
	text    []byte
	source  string // "make render" or defaultOverlay
	warning string // why the output of make render was not used, or ""
}

// render returns the output of make render. If a migrated project has no such target, or it prints
// nothing, render builds config/default instead.
func render(ctx context.Context, dir string) (rendering, error) {
	if !isGenerated(dir) && lacksRenderTarget(ctx, dir) {
		text, err := buildDefaultOverlay(ctx, dir)
		return rendering{text: text, source: defaultOverlay}, err
	}

	text, stderr, err := process.Outputs(ctx, dir, "make", "--silent", "--no-print-directory", "render")
	if err != nil || len(bytes.TrimSpace(text)) > 0 || isGenerated(dir) {
		return rendering{text: text, source: "make render"}, err
	}

	// The target may be broken, for example a pipeline whose first program is missing. But make also
	// accepts render because of a pattern rule, or because a directory has that name.
	reason := "make render has printed no manifests"
	if stderr := strings.TrimSpace(stderr); stderr != "" {
		reason += fmt.Sprintf(" (its standard error is %q)", stderr)
	}
	if text, err = buildDefaultOverlay(ctx, dir); err != nil {
		return rendering{}, fmt.Errorf("%s, and %w", reason, err)
	}
	warning := reason + ", so " + defaultOverlay + " is tested instead. If you ship other manifests, let make render print them."
	return rendering{text: text, source: defaultOverlay, warning: warning}, nil
}

// noRenderRule matches make's error for the missing target, as quoted by GNU make 3 or 4. It does
// not match the error from a recursive make, which begins with "make[1]:".
var noRenderRule = regexp.MustCompile("(?m)^g?make: \\*\\*\\* No rule to make target [`']render'\\.")

// lacksRenderTarget reports whether the project has no render target. It asks make instead of
// reading the Makefile, because the target can be in an included file.
func lacksRenderTarget(ctx context.Context, dir string) bool {
	// Disable the built-in rules, because one of them would copy a render.sh to render.
	cmd := exec.CommandContext(ctx, "make", "--dry-run", "--no-builtin-rules", "render")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=", "MAKELEVEL=0", "LC_ALL=C") // make translates its output
	cmd.WaitDelay = process.OutputDelay

	answer, err := cmd.CombinedOutput()
	return errors.Is(err, exec.ErrNotFound) || noRenderRule.Match(answer)
}

// buildDefaultOverlay runs kustomize. It avoids kubebuilder's make targets, because they download
// tools and edit files.
func buildDefaultOverlay(ctx context.Context, dir string) ([]byte, error) {
	if _, err := os.Stat(filepath.Join(dir, defaultOverlay)); err != nil {
		return nil, fmt.Errorf("the project has no %s: %s the manifests, for example with helm template --include-crds",
			defaultOverlay, renderAdvice)
	}

	// Prefer the project's pinned version, which make kustomize puts in bin.
	pinned, err := filepath.Abs(filepath.Join(dir, "bin", "kustomize"))
	if err != nil {
		return nil, err
	}
	for _, tool := range []struct{ binary, subcommand string }{{pinned, "build"}, {"kustomize", "build"}, {"kubectl", "kustomize"}} {
		if _, err := exec.LookPath(tool.binary); err != nil {
			continue
		}
		text, err := process.Output(ctx, dir, tool.binary, tool.subcommand, defaultOverlay)
		if err != nil {
			return nil, fmt.Errorf("%w\nIf generated files are missing, run make manifests. Otherwise %s the manifests", err, renderAdvice)
		}
		return text, nil
	}
	return nil, fmt.Errorf("nothing can build %s: run make kustomize, or install kubectl", defaultOverlay)
}
