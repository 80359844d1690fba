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

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// Pin makes the module in dir use this Wherry, also in the place of controller-runtime.
//
// If the module has a newer Wherry, Pin says so. If it has controller-runtime, Pin is Run. If it has neither, Pin adds Wherry and
// compiles the module. If it does not compile, that is an error, and Wherry stays. After any other error nothing has changed.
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
		return fmt.Errorf("%s is a module of Wherry itself: give the directory of your own module", p.dir)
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

// pinAgain is Pin for a module that has a Wherry.
func (u *upgrade) pinAgain(ctx context.Context) error {
	err := u.atomically(func() error {
		return withVendor(ctx, u.project, func() error { return u.move(ctx, u.to) })
	})
	if err != nil {
		return err
	}
	u.to = u.used(u.to)
	u.report(ctx)
	u.list(append(u.todo, u.workspace.overrides()...))
	return nil
}

// add is Pin for a module that has neither Wherry nor controller-runtime. It leaves no record for Undo, because there is no library to
// go back to.
func (u *upgrade) add(ctx context.Context) error {
	err := u.workspace.checkReplacements()
	if err != nil {
		return err
	}
	err = u.atomically(func() error {
		return withVendor(ctx, u.project, func() error { return u.use(ctx, u.to) })
	})
	if err != nil {
		return err
	}
	u.say("%s uses Wherry %s. So do its libraries that import controller-runtime.", u.dir, u.used(u.to))
	u.reportMoved()
	return u.buildAdded(ctx)
}

// buildAdded compiles the module, because Wherry may have raised the versions of its libraries, and says how to go on.
func (u *upgrade) buildAdded(ctx context.Context) error {
	u.say("Compiling the module and its tests. This may take minutes.")
	complaints := compile(ctx, u.project)
	if ctx.Err() != nil {
		return fmt.Errorf("added, but not compiled: %w", context.Cause(ctx))
	}
	todo := slices.Concat(explain(complaints, u.mod), u.todo, u.workspace.overrides(), OldToolchains(u.dir, u.mod))
	if complaints != "" {
		u.say("It does not build yet:\n\n%s", complaints)
		u.list(todo)
		return errors.New("the module does not build yet: edit the places above. To go back: " + u.wayBack())
	}
	next := "go mod tidy"
	if vendor := findVendor(u.project); vendor != nil {
		next += " and go " + vendor.command + " vendor"
	}
	u.say("It builds. Import the packages of Wherry that you need, and then run %s.", next)
	u.list(todo)
	return nil
}

// checkSameWherry returns an error if another module of the workspace uses another Wherry. The go command would reject the whole
// workspace, because two modules would replace controller-runtime in different ways.
func (w *workspace) checkSameWherry(to origin.Origin) error {
	for _, mod := range w.otherModules() {
		dir := filepath.Dir(mod.Syntax.Name)
		used := origin.UsedBy(mod, dir)
		if usesWherry(mod) && !isWherry(mod) && used != (origin.Origin{}) && !used.Same(to) {
			return fmt.Errorf("nothing was changed: %s is in the same workspace, and uses Wherry %s. "+
				"To give it Wherry %s, first run wherry pin %s", dir, used, to, tool.Quote(dir))
		}
	}
	return nil
}
