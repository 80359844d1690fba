// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package change runs a command that edits a project (a Verb), and makes sure that the project is
// never left worse than it was.
//
// The verb edits an in-memory draft, so invalid input never reaches the disk. Run then takes these
// steps:
//
//  1. Compile the unchanged project and render its manifests, to learn what is already broken.
//  2. Write the draft to disk, and run make generate.
//  3. Compile and render again. If anything fails that did not fail before, restore all files.
package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// ToolTimeout limits each run of an external tool. It is long enough to download and compile the
// tool itself, or all of an operator's dependencies.
const ToolTimeout = 15 * time.Minute

// A Verb is a command that changes a project, such as wherry add kind or wherry promote. It only
// makes the edits, and leaves it to Run to write them to disk and check the result.
type Verb interface {
	// Apply makes the change in the project's draft.
	Apply(ctx context.Context, p *project.Project) (Result, error)
}

// A Result holds a verb's messages for the user.
type Result struct {
	// Advice holds the paragraphs to print after the list of changed files. Empty strings are skipped,
	// so a verb can append optional advice without checking it.
	Advice []string
	// Next is the suggested next step. It defaults to make test.
	Next string
	// LeftToUser is set by a verb that may break the build on purpose. For example, promoting a
	// version with different fields breaks the code that uses the old ones. Run then keeps the change,
	// and lists the compile errors under this heading.
	LeftToUser string
	// IfBroken is added to the error if Run rejects the change because it would not compile. A verb
	// sets it if it knows the likely cause.
	IfBroken string
}

// A Report describes a completed change.
type Report struct {
	Result
	Written, Removed []string

	hasCompileErrors bool // the advice lists them
}

func (r Report) String() string {
	parts := slices.Concat([]string{Listing("Wrote:", r.Written), Listing("Removed:", r.Removed)}, r.Advice)
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })

	next := cmp.Or(r.Next, "make test")
	if r.hasCompileErrors {
		next = "fix the compile errors above, and then " + cmp.Or(r.Next, "run make test")
	}
	return strings.Join(append(parts, "Try next: "+next), "\n") + "\n"
}

// Run applies verb to the project that contains dir, reporting slow steps to progress. If it fails,
// the files are left as they were.
func Run(ctx context.Context, progress io.Writer, dir string, verb Verb) (Report, error) {
	p, err := project.Open(dir)
	if err != nil {
		return Report{}, err
	}
	err = tool.Check("go", "make")
	if err != nil {
		return Report{}, err
	}

	stale := p.StaleEntries()
	result, err := verb.Apply(ctx, p)
	if err != nil {
		return Report{}, err
	}

	_, _ = fmt.Fprintln(progress, "Checking the project. This can take a few minutes the first time.")
	codeCheck, manifestCheck := compileBefore(ctx, p), renderBefore(ctx, p)
	if ctx.Err() != nil {
		return Report{}, fmt.Errorf("nothing was changed: %w", context.Cause(ctx))
	}

	_, _ = fmt.Fprintln(progress, "Generating the manifests.")
	var hasCompileErrors bool
	err = p.Files.Commit(project.Generated, func() error {
		warnings, err := Generate(ctx, p.Files.Dir)
		if err != nil {
			return err
		}
		manifestAdvice, err := manifestCheck.check(ctx)
		if err != nil {
			return cmp.Or(context.Cause(ctx), blameStaleEntries(err, stale))
		}
		code, err := codeCheck.check(ctx, result)
		result.Advice = append(result.Advice, warnings, manifestAdvice, code.advice)
		hasCompileErrors = code.hasErrors
		return cmp.Or(context.Cause(ctx), err)
	})

	// The report does not mention generated files.
	removed := slices.DeleteFunc(p.Files.Removed(), func(name string) bool { return strings.Contains(name, project.GeneratedPrefix) })
	return Report{result, p.Files.Written(), removed, hasCompileErrors}, err
}

// warning matches a warning printed by the Makefile, including its indented continuation lines.
var warning = regexp.MustCompile(`(?m)^warning: .*(\n  .*)*`)

// Generate runs make generate in dir, and returns the warnings that the Makefile prints.
//
// It waits for make even if ctx is canceled, because the child processes of a killed make would
// keep writing files. Ctrl-C still works, since the terminal signals all of them.
func Generate(ctx context.Context, dir string) (warnings string, err error) {
	makeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ToolTimeout)
	defer cancel()

	var stderr strings.Builder
	cmd := tool.CommandInWorkspace(makeCtx, dir, "make", "--silent", "generate")
	cmd.Stderr = &stderr
	_, err = tool.Output(cmd)
	return strings.Join(warning.FindAllString(stderr.String(), -1), "\n"), cmp.Or(context.Cause(ctx), err)
}

// Listing returns title followed by lines, which are indented, sorted and deduplicated. It returns
// "" if there are no lines.
func Listing(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return title + "\n  " + strings.Join(slices.Compact(slices.Sorted(slices.Values(lines))), "\n  ")
}

// Refusal returns an error that lists the places where the user has to fix something, formatted as
// by Listing. It returns nil if there are no places.
func Refusal(title string, places []string) error {
	if len(places) == 0 {
		return nil
	}
	return errors.New(Listing(title, places))
}
