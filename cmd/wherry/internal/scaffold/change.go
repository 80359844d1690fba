// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// change edits the project that dir is in, and generates its manifests. If it fails, the files are as they were, and the error says that
// nothing was done, in the words of done.
func change(ctx context.Context, out io.Writer, dir, done string, edit func(*project) error) error {
	p, err := open(dir)
	if err != nil {
		return err
	}
	p.withoutKeep = lacksKeep(ctx, p.dir)
	if err := cmp.Or(edit(p), checkTools("go", "make")); err != nil {
		return err
	}
	written, err := p.changedFiles()
	if err != nil {
		return err
	}
	removed := slices.Sorted(maps.Keys(p.removed))
	before, err := takeSnapshot(p.dir, slices.Concat(written, removed))
	if err != nil {
		return err
	}
	if err := p.commit(ctx, out); err != nil {
		if failed := before.restore(); failed != nil {
			return fmt.Errorf("%w\nand not all files could be put back: %w", err, failed)
		}
		return fmt.Errorf("nothing was %s: %w", done, err)
	}
	removed = slices.DeleteFunc(removed, func(name string) bool { return strings.Contains(name, generatedPrefix) })
	_, err = fmt.Fprintf(out, "%s%s%sTry next: %s\n", listing("Wrote:", written), listing("Removed:", removed), p.advice, p.next)
	return err
}

// commit writes the changes, and runs the tools on them.
func (p *project) commit(ctx context.Context, out io.Writer) error {
	_, _ = fmt.Fprintln(out, "Generating the manifests.")
	if err := p.flush(); err != nil {
		return err
	}
	if err := p.generate(ctx); err != nil || p.verify == nil {
		return err
	}
	_, _ = fmt.Fprintln(out, "Compiling the project and its tests.")
	return p.verify(ctx)
}

// listing returns a title with indented lines below it, or nothing if there are no lines.
func listing(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return title + "\n  " + strings.Join(lines, "\n  ") + "\n"
}

// compileErrors returns the places in the project's folder that do not compile, with the reasons. Unlike the compiler, it goes on to
// the packages that import a broken one.
func (p *project) compileErrors(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, generateTimeout)
	defer cancel()
	loaded, err := packages.Load(&packages.Config{
		Context: ctx, Dir: p.dir, Env: tool.Command(ctx, p.dir, "go").Env, Tests: true,
		Mode: packages.NeedName | packages.NeedImports | packages.NeedTypes | packages.NeedSyntax,
	}, "./...")
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		return nil, fmt.Errorf("compile the project: %w", err)
	}
	var typeErrors, others []string
	for pkg := range packages.Postorder(loaded) {
		for _, e := range pkg.Errors {
			line := strings.ReplaceAll(strings.TrimPrefix(e.Error(), "-: "), p.dir+"/", "")
			if e.Kind == packages.TypeError {
				typeErrors = append(typeErrors, line)
			} else {
				others = append(others, line)
			}
		}
	}
	if len(typeErrors) > 0 { // the others repeat them
		return sortedSet(typeErrors), nil
	}
	return sortedSet(others), nil
}

func sortedSet(lines []string) []string { return slices.Compact(slices.Sorted(slices.Values(lines))) }
