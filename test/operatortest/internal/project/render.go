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

// A rendering is the output of the command that prints a project's manifests.
type rendering struct {
	text   []byte
	stderr string

	source  string // "make render" or defaultOverlay
	warning string // why the output of make render was not used, or ""
}

var errNoRenderTarget = errors.New("the project has no make target render")

// makeRender runs make render. The error is errNoRenderTarget if the project has no such target.
func makeRender(ctx context.Context, dir string) (rendering, error) {
	if _, err := os.Stat(filepath.Clean(dir)); err != nil {
		return rendering{}, fmt.Errorf("%w: set Dir in operatortest.Options to the project's root directory", err)
	}
	if !hasScaffold(dir) && lacksRenderTarget(ctx, dir) {
		return rendering{}, errNoRenderTarget
	}

	text, stderr, err := process.Outputs(ctx, dir, "make", "--silent", "--no-print-directory", "render")
	return rendering{text: text, stderr: stderr, source: "make render"}, err
}

// noRenderRule matches make's error for the missing target, as quoted by GNU make 3 or 4. It does
// not match the error from a recursive make, which begins with "make[1]:".
var noRenderRule = regexp.MustCompile("(?m)^g?make: \\*\\*\\* No rule to make target [`']render'\\.")

// lacksRenderTarget reports whether the project has no render target. It asks make instead of
// reading the Makefile, because the target can be in an included file.
func lacksRenderTarget(ctx context.Context, dir string) bool {
	answer, err := dryRunRender(ctx, dir)
	return errors.Is(err, exec.ErrNotFound) || noRenderRule.Match(answer)
}

// implicitRender matches the entry for render in make's database if the target has no prerequisites
// or recipe of its own, which is the only case in which make searches for an implicit rule.
var implicitRender = regexp.MustCompile(`(?m)^render:\n(#.*\n)*#\s+Implicit rule search has been done`)

// isRenderImplicit reports whether make accepts render only because of a pattern rule, or because a
// directory has that name.
func isRenderImplicit(ctx context.Context, dir string) bool {
	answer, err := dryRunRender(ctx, dir, "--print-data-base")
	return err == nil && implicitRender.Match(answer)
}

// dryRunRender returns the output of a dry run of make render. It disables the built-in rules,
// because one of them would copy a render.sh to render.
func dryRunRender(ctx context.Context, dir string, flags ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "make", append(flags, "--dry-run", "--no-builtin-rules", "render")...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=", "MAKELEVEL=0", "LC_ALL=C") // make translates its output
	cmd.WaitDelay = process.OutputDelay
	return cmd.CombinedOutput()
}

// orDefaultOverlay falls back to rendering config/default if the project has no render target or
// the target printed nothing. Otherwise it returns the results of makeRender unchanged.
func orDefaultOverlay(ctx context.Context, dir string, rendered rendering, renderErr error) (rendering, error) {
	switch {
	case errors.Is(renderErr, errNoRenderTarget):
		return renderDefaultOverlay(ctx, dir)
	case renderErr != nil:
		return rendering{}, renderErr
	case len(bytes.TrimSpace(rendered.text)) == 0:
		return replaceEmptyOutput(ctx, dir, rendered.stderr)
	default:
		return rendered, nil
	}
}

// replaceEmptyOutput handles a make render that succeeded but printed nothing, by rendering
// config/default instead. If the Makefile really has a render target, the result carries a warning
// about its empty output.
func replaceEmptyOutput(ctx context.Context, dir, stderr string) (rendering, error) {
	// A pattern rule or a directory named render lets make succeed without such a target.
	if stderr == "" {
		lacksTarget := isRenderImplicit(ctx, dir)
		if lacksTarget {
			return renderDefaultOverlay(ctx, dir)
		}
	}

	// The target may be broken, for example a pipeline whose first program is missing.
	reason := "make render has printed no manifests"
	if stderr := strings.TrimSpace(stderr); stderr != "" {
		reason += fmt.Sprintf(" (its standard error is %q)", stderr)
	}

	overlay, err := renderDefaultOverlay(ctx, dir)
	if err != nil {
		return rendering{}, fmt.Errorf("%s, and %w", reason, err)
	}
	overlay.warning = reason + ", so " + defaultOverlay + " is tested instead. Let make render print the manifests that you ship."
	return overlay, nil
}

func renderDefaultOverlay(ctx context.Context, dir string) (rendering, error) {
	text, err := buildDefaultOverlay(ctx, dir)
	return rendering{text: text, source: defaultOverlay}, err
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
