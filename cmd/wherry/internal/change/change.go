// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package change runs a verb on a project, so that the project is never left worse than it was.
//
// The verb edits a draft, so bad input writes nothing. Then the project is compiled and its manifests are rendered, the draft is written,
// make generate runs, and both checks are repeated. If one fails that did not fail before, all files are put back.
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

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// ToolTimeout limits each run of a tool. It includes downloading and compiling that tool, or all that an operator imports.
const ToolTimeout = 15 * time.Minute

// A Verb is one command that changes a project.
type Verb interface {
	// Apply makes the change in the project's draft.
	Apply(ctx context.Context, p *project.Project) (Result, error)
}

// A Result is what a verb has to say.
type Result struct {
	// Advice has sentences and listings for the user.
	Advice []string
	// Next is the step that the user should take. Empty means make test.
	Next string
	// LeftToUser, if set, is the title under which the places that do not compile are listed. They are no failure then.
	LeftToUser string
}

// A Report is what a change has done.
type Report struct {
	Result
	Written, Removed []string
}

func (r Report) String() string {
	parts := slices.Concat([]string{Listing("Wrote:", r.Written), Listing("Removed:", r.Removed)}, r.Advice)
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	return strings.Join(append(parts, "Try next: "+cmp.Or(r.Next, "make test")), "\n") + "\n"
}

// Run applies a verb to the project that dir is in, and tells progress what takes time. After an error, the files are as they were.
func Run(ctx context.Context, progress io.Writer, dir string, verb Verb) (Report, error) {
	p, err := project.Open(dir)
	if err != nil {
		return Report{}, err
	}
	err = tool.Check("go", "make")
	if err != nil {
		return Report{}, err
	}
	p.WithoutKeep = !canUse(ctx, p.Files.Dir, "controller/keep", "Status")
	p.WithoutOwnStatus = p.WithoutKeep || !canUse(ctx, p.Files.Dir, "controller/builder", "IgnoreOwnStatus")
	result, err := verb.Apply(ctx, p)
	if err != nil {
		return Report{}, err
	}
	_, _ = fmt.Fprintln(progress, "Checking the project. The first time this takes minutes.")
	code, manifests := compileBefore(ctx, p), renderBefore(ctx, p)
	if ctx.Err() != nil {
		return Report{}, fmt.Errorf("nothing was changed: %w", context.Cause(ctx))
	}
	_, _ = fmt.Fprintln(progress, "Generating the manifests.")
	err = p.Files.Commit(project.Generated, func() error {
		warnings, err := Generate(ctx, p.Files.Dir)
		if err != nil {
			return err
		}
		onManifests, err := manifests.check(ctx)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		onCode, err := code.check(ctx, result.LeftToUser)
		result.Advice = append(result.Advice, warnings, onManifests, onCode)
		return cmp.Or(context.Cause(ctx), err)
	})
	removed := slices.DeleteFunc(p.Files.Removed(), func(name string) bool { return strings.Contains(name, project.GeneratedPrefix) })
	return Report{result, p.Files.Written(), removed}, err
}

// canUse reports whether the Wherry of the project in dir declares a name in one of its packages. The project may use an older Wherry
// than this command, or have a vendor folder without the package.
func canUse(ctx context.Context, dir, pkg, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, ToolTimeout)
	defer cancel()
	folder, err := tool.RunInWorkspace(ctx, dir, "go", "list", "-find", "-f", "{{.Dir}}", origin.Root+"/"+pkg)
	if err != nil {
		return false
	}
	library := project.Project{Files: draft.New(folder)}
	files, _ := library.GoFolder(".") // what cannot be read declares nothing
	return slices.ContainsFunc(files, func(file *gosource.File) bool { return slices.Contains(file.Declarations(), name) })
}

// warning matches a warning of the Makefile, with the indented lines below it.
var warning = regexp.MustCompile(`(?m)^warning: .*(\n  .*)*`)

// Generate runs make generate. It waits for it even if ctx ends: the children of a killed make would go on writing. Ctrl-C reaches
// them all.
func Generate(ctx context.Context, dir string) (warnings string, err error) {
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), ToolTimeout)
	defer cancel()

	var stderr strings.Builder
	cmd := tool.CommandInWorkspace(limited, dir, "make", "--silent", "generate")
	cmd.Stderr = &stderr
	_, err = tool.Output(cmd)
	return strings.Join(warning.FindAllString(stderr.String(), -1), "\n"), cmp.Or(context.Cause(ctx), err)
}

// Listing returns a title with indented lines below it, sorted, or "" if there are no lines.
func Listing(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return title + "\n  " + strings.Join(slices.Compact(slices.Sorted(slices.Values(lines))), "\n  ")
}

// Refusal returns an error that lists places, or nil if there are none.
func Refusal(title string, places []string) error {
	if len(places) == 0 {
		return nil
	}
	return errors.New(Listing(title, places))
}
