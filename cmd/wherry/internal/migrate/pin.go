// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/inspect"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// Pin makes the module in dir use the given version or checkout of Wherry, both directly and as the
// replacement for controller-runtime. What it does depends on the module:
//
//   - If the module already uses Wherry, Pin switches it over, and says so if that is a downgrade.
//   - If the module uses controller-runtime, Pin calls [Run].
//   - If the module uses neither, Pin adds Wherry and compiles the module.
//
// If the module does not compile, Pin returns an error but leaves Wherry in place. After any other
// error, nothing has changed.
func Pin(ctx context.Context, out io.Writer, to origin.Origin, dir string) error {
	p, err := open(ctx, out, dir)
	if err != nil {
		return err
	}

	u := &upgrade{project: p, from: origin.UsedBy(p.mod, p.dir), to: to, before: directives(p.mod)}
	switch {
	case needsWherry(p.mod):
		return u.pinAgain(ctx)
	case isWherry(p.mod):
		return fmt.Errorf("%s is one of Wherry's own modules: pass the directory of your own module", p.dir)
	}

	err = p.workspace.checkSameWherry(to)
	if err != nil {
		return err
	}
	if origin.Required(p.mod, origin.ControllerRuntime) != "" {
		return Run(ctx, out, to, dir)
	}
	return u.add(ctx)
}

// pinAgain implements Pin for a module that already uses Wherry.
func (u *upgrade) pinAgain(ctx context.Context) error {
	err := u.atomically(func() error {
		return withVendor(ctx, u.project, func() error { return u.move(ctx, u.to, tidyIfNeeded) })
	})
	if err != nil {
		return err
	}

	u.to = u.selectedOrigin(u.to) // a library may have forced a later release
	u.report(ctx)
	u.printTodo(append(u.todo, u.workspace.overrides()...))
	return nil
}

// add implements Pin for a module that uses neither Wherry nor controller-runtime. It writes no
// record for Undo, because there is no library to go back to.
func (u *upgrade) add(ctx context.Context) error {
	err := u.workspace.checkReplacements()
	if err != nil {
		return err
	}

	err = u.atomically(func() error {
		return withVendor(ctx, u.project, func() error { return u.use(ctx, u.to, tidyIfNeeded) })
	})
	if err != nil {
		return err
	}

	u.say("%s uses Wherry %s, and so do all of its dependencies that import controller-runtime.", u.dir, u.selectedOrigin(u.to))
	u.reportMoved()
	return u.buildAdded(ctx)
}

// buildAdded compiles the module and prints the next steps. Although no code imports Wherry yet,
// adding it may have broken the build by raising the versions of libraries.
func (u *upgrade) buildAdded(ctx context.Context) error {
	u.say("Compiling the module and its tests. This can take a few minutes.")
	diagnostics := compile(ctx, u.project)
	if ctx.Err() != nil {
		return fmt.Errorf("added, but not compiled: %w", context.Cause(ctx))
	}

	code, err := inspect.Project(u.dir, false)
	if err != nil {
		return err
	}

	todo := slices.Concat(explain(diagnostics, u.mod, code), u.todo, u.workspace.overrides(), code.OldToolchains(u.mod))
	if diagnostics != "" {
		u.say("It does not build yet:\n\n%s", diagnostics)
		u.printTodo(todo)
		return errors.New("the module does not build yet: fix the errors above. To go back: " + u.wayBack())
	}

	nextCommands := "go mod tidy"
	if vendor := findVendor(u.project); vendor != nil {
		nextCommands += " and go " + vendor.command + " vendor"
	}
	u.say("It builds. Import the Wherry packages that you need, and then run %s.", nextCommands)
	u.printTodo(todo)
	return nil
}

// checkSameWherry returns an error if another module of the workspace uses a version or checkout of
// Wherry other than target. The two modules would have conflicting replacements for
// controller-runtime, and the go command would reject the whole workspace.
func (w *workspace) checkSameWherry(target origin.Origin) error {
	for _, mod := range w.otherModules() {
		dir := filepath.Dir(mod.Syntax.Name)
		current := origin.UsedBy(mod, dir)
		if usesWherry(mod) && !isWherry(mod) && current != (origin.Origin{}) && !current.Same(target) {
			return fmt.Errorf("nothing was changed: %s is in the same workspace, and uses Wherry %s. "+
				"To switch it to Wherry %s, first run wherry pin %s", dir, current, target, tool.Quote(dir))
		}
	}
	return nil
}
