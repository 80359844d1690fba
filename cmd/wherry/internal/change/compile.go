// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// A compileCheck knows which places of a project did not compile before a change.
type compileCheck struct {
	dir      string
	vendored bool
	before   compilation
}

type compilation struct {
	errors []compileError
	// incomplete says why the errors tell nothing: a package could not be found, or the go command has failed.
	incomplete error
}

type compileError struct{ place, message string }

func (e compileError) String() string { return strings.TrimPrefix(e.place+": "+e.message, ": ") }

// sameAs reports whether two errors are the same, although lines may have been inserted above.
func (e compileError) sameAs(other compileError) bool {
	file, _, _ := strings.Cut(e.place, ":")
	otherFile, _, _ := strings.Cut(other.place, ":")
	return file == otherFile && e.message == other.message
}

func compileBefore(ctx context.Context, p *project.Project) compileCheck {
	return compileCheck{p.Files.Dir, p.Files.Has("vendor/modules.txt"), compile(ctx, p.Files.Dir)}
}

// check returns an error if a place does not compile that did before. With the title leftToUser, it returns all places as advice instead.
func (c compileCheck) check(ctx context.Context, leftToUser string) (advice string, err error) {
	if c.before.incomplete != nil {
		return fmt.Sprintf("The new code was not compiled, because the project did not compile before: %v", c.before.incomplete), nil
	}
	after := compile(ctx, c.dir)
	if len(after.errors) == 0 {
		return "", after.incomplete
	}
	var all, added []string
	for _, e := range after.errors {
		all = append(all, e.String())
		if !slices.ContainsFunc(c.before.errors, e.sameAs) {
			added = append(added, e.String())
		}
	}
	title := "the project would not compile; change what these places need, and repeat the command:"
	switch {
	case leftToUser != "":
		return Listing(leftToUser, all), nil
	case after.incomplete != nil && c.vendored:
		title = "the folder vendor lacks a package; move it away, repeat the command, and run go mod vendor:"
	}
	return Listing("These places did not compile before either:", all), Refusal(title, added)
}

// compile checks the packages in dir with their tests. Unlike the compiler, it goes on to the packages that import a broken one.
func compile(ctx context.Context, dir string) compilation {
	ctx, cancel := context.WithTimeout(ctx, ToolTimeout)
	defer cancel()
	loaded, err := packages.Load(&packages.Config{
		Context: ctx, Dir: dir, Env: tool.CommandInWorkspace(ctx, dir, "go").Env, Tests: true,
		Mode: packages.NeedName | packages.NeedImports | packages.NeedTypes | packages.NeedSyntax,
	}, "./...")
	result := compilation{incomplete: cmp.Or(context.Cause(ctx), err)}
	inProject := strings.NewReplacer(dir+string(filepath.Separator), "")
	for pkg := range packages.Postorder(loaded) {
		isMissing := pkg.Name == ""
		for _, e := range pkg.Errors {
			if e.Kind == packages.ListError && len(pkg.TypeErrors) > 0 { // the compiler's words for the same errors
				continue
			}
			found := compileError{inProject.Replace(strings.TrimPrefix(e.Pos, "-")), inProject.Replace(e.Msg)}
			result.errors = append(result.errors, found)
			if isMissing && result.incomplete == nil {
				line, _, _ := strings.Cut(found.String(), "\n")
				line, _, _ = strings.Cut(line, "; to add")
				result.incomplete = errors.New(line)
			}
		}
	}
	return result
}
