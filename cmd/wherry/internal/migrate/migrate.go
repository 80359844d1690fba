// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package migrate moves a Go module from controller-runtime to Wherry, to another Wherry, and back. It also adds Wherry to a module
// that has neither.
//
// It changes go.mod, go.sum, the go line of go.work and the vendor folder, all or none. It never changes code: it lists the places.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// Run makes the module in dir use Wherry instead of controller-runtime, compiles it, and prints what else to change. If it does
// not compile, that is an error, and it stays migrated. Run may be repeated.
func Run(ctx context.Context, out io.Writer, to origin.Origin, dir string) error {
	p, err := open(ctx, out, dir)
	if err != nil {
		return err
	}
	version := journal{p}.formerRuntime()
	if version == "" {
		return fmt.Errorf("%s does not require %s: there is nothing to migrate. To add Wherry, run wherry pin %s",
			p.path("go.mod"), origin.ControllerRuntime, tool.Quote(dir))
	}
	if err := (journal{p}).checkKept(); err != nil {
		return err
	}
	if err := p.workspace.checkReplacements(); err != nil {
		return err
	}
	code, err := inspect(p.dir, to.Checkout != "")
	if err != nil {
		return err
	}
	if err := p.atomically(func() error { return p.migrate(ctx, to) }); err != nil {
		p.list(editsSince(version))
		return err
	}
	p.todo = append(p.todo, code.oldToolchains(p.mod)...)
	p.say("%s uses Wherry %s instead of controller-runtime %s.", p.dir, to, version)
	p.say("To go back: wherry migrate --undo %s (or make migrate with UNDO=1). It needs go.mod%s, go.sum%[2]s and %s.", tool.Quote(p.dir), kept, recordFile)
	p.say("Compiling the operator and its tests. The first time this takes minutes.")
	complaints := compile(ctx, p)
	if ctx.Err() != nil {
		return fmt.Errorf("migrated, but not compiled: %w", context.Cause(ctx))
	}
	if complaints == "" {
		p.say("It builds.%s", code.onTests())
		p.list(slices.Concat(p.todo, code.findings))
		return nil
	}
	p.say("It does not build yet:\n\n%s", complaints)
	p.list(slices.Concat(editsSince(version), code.edits, explain(complaints, p.mod), p.todo, code.findings))
	return errors.New("the operator does not build yet: edit the places above, then repeat this command")
}

// migrate is use with a record for Undo, and with the vendor folder.
func (p *project) migrate(ctx context.Context, to origin.Origin) error {
	return withVendor(ctx, p, func() error { return p.useRecorded(ctx, to) })
}

// useRecorded is use with a record for Undo.
func (p *project) useRecorded(ctx context.Context, to origin.Origin) error {
	j := journal{p}
	r, err := j.begin(ctx)
	if err != nil {
		return err
	}
	before, earlier, untouched := directives(p.mod), r.Changes, r.Fingerprint == j.fingerprint()
	p.checkpoint = func() error {
		r.Changes = maps.Clone(earlier)
		r.add(before, directives(p.mod))
		if r.Fingerprint = ""; untouched {
			r.Fingerprint = j.fingerprint()
		}
		return r.write(p.path(recordFile))
	}
	if err := p.use(ctx, to); err != nil {
		return err
	}
	return p.checkpoint()
}

// use makes go.mod, go.sum and go.work fit a Wherry.
func (p *project) use(ctx context.Context, to origin.Origin) error {
	p.say("Updating go.mod and go.sum. This may download modules.")
	kubernetes, err := kubernetesOf(ctx, to)
	if err != nil {
		return err
	}
	for _, r := range p.mod.Replace {
		if r.Old.Path == origin.ControllerRuntime && !usesWherry(p.mod) {
			p.todo = append(p.todo, "go.mod: controller-runtime was replaced by "+r.New.String()+": check whether you need changes that only it has")
		}
	}
	update := p.tidy
	// Only other versions need the checksums that tidy adds.
	if again := usesWherry(p.mod) && (to.Checkout != "" || origin.UsedBy(p.mod, p.dir) == to); again && !p.alwaysTidy {
		update = p.complete
	}
	if err := p.require(to); err != nil {
		return err
	}
	version := origin.Required(p.mod, origin.Root)
	// An update can bring in further modules of Kubernetes, at the version that some library asks for.
	for first := true; first || len(behind(p.mod, kubernetes)) > 0; first = false {
		if err := raise(p.mod, kubernetes); err != nil {
			return err
		}
		if err := update(ctx); err != nil {
			return err
		}
		update = p.complete // it removes nothing, so the loop ends
	}
	if err := p.keepRequired(ctx, version); err != nil {
		return err
	}
	if err := raiseRuntime(p.mod); err != nil { // after the updates, which can add the requirement
		return err
	}
	if err := to.Loosen(p.mod, p.workspace.otherModules()...); err != nil {
		return err
	}
	if err := p.complete(ctx); err != nil {
		return err
	}
	p.todo = slices.Concat(p.todo, heldBack("go.mod", p.mod.Replace, kubernetes), p.workspace.findings(kubernetes), p.nestedFindings(to))
	return p.workspace.setGo(p.workspace.goVersion(), p.mod)
}

// require makes go.mod require a Wherry, with the replace lines of Origin.Force.
func (p *project) require(to origin.Origin) error {
	// The module Test would raise the versions of libraries that a program without envtest does not need. compat requires it anyway.
	needsTest := origin.Required(p.mod, origin.Test) != "" || origin.Required(p.mod, origin.ControllerRuntime) != ""
	// New requirements go into the last block. With a direct one there, tidy would begin another block for indirect ones.
	for _, path := range []string{origin.Root, origin.Test} {
		if origin.Required(p.mod, path) == "" {
			p.mod.AddNewRequire(path, "v0.0.0", true) // Force sets the version
		}
	}
	err := to.Force(p.mod, p.dir)
	if err != nil || needsTest {
		return err
	}
	err = p.mod.DropRequire(origin.Test)
	p.mod.Cleanup()
	return err
}

// keepRequired requires a version of the root module again if tidy has dropped it, because no code imports it yet. Otherwise the
// user's next tidy would choose the latest release, and would raise Go and the libraries without a word.
func (p *project) keepRequired(ctx context.Context, version string) error {
	if origin.Required(p.mod, origin.Root) != "" {
		return nil
	}
	p.mod.AddNewRequire(origin.Root, version, true)
	// The go command reads the requirements of a module that provides no package only if it needs the whole graph, as for a pattern.
	return p.update(ctx, "list", "-mod=mod", "-m", origin.Root+"/...")
}

// usesWherry reports whether mod has the replace lines of a migration.
func usesWherry(mod *modfile.File) bool {
	return slices.ContainsFunc(mod.Replace, func(r *modfile.Replace) bool {
		return r.Old.Path == origin.Root || r.New.Path == origin.Root+"/compat"
	})
}
