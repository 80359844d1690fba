// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package migrate moves a Go module from controller-runtime to Wherry and back, or from one version
// of Wherry to another. It also adds Wherry to a module that uses neither.
//
// It changes go.mod, go.sum, the go line of go.work and the vendor directory, and rolls all of them
// back if an update fails. It never edits code. Instead it prints findings: to-do items for the
// user, most of which begin with a place in the form "file:line".
package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/inspect"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// Run makes the module in dir use Wherry instead of controller-runtime, compiles it, and prints
// what else the user has to change. If the module does not compile, Run returns an error but leaves
// it migrated. It is safe to call Run again.
func Run(ctx context.Context, out io.Writer, to origin.Origin, dir string) error {
	p, err := open(ctx, out, dir)
	if err != nil {
		return err
	}

	runtimeVersion := journal{p}.formerRuntime()
	if runtimeVersion == "" {
		return fmt.Errorf("%s does not require %s: there is nothing to migrate. To add Wherry, run wherry pin %s",
			p.path("go.mod"), origin.ControllerRuntime, tool.Quote(dir))
	}
	if err := (journal{p}).checkBackupPaths(); err != nil {
		return err
	}
	if err := p.workspace.checkReplacements(); err != nil {
		return err
	}

	code, err := inspect.Project(p.dir, to.Checkout != "")
	if err != nil {
		return err
	}

	moduleGo, workspaceGo := p.goVersion(), p.workspace.goVersion()
	formerKubernetes := kubernetesVersions(p.mod)
	if err := p.atomically(func() error { return p.migrate(ctx, to) }); err != nil {
		p.printTodo(editsSince(runtimeVersion))
		return err
	}

	p.todo = append(p.todo, code.OldToolchains(p.mod)...)
	p.say("%s uses Wherry %s instead of controller-runtime %s.", p.dir, to, runtimeVersion)
	p.printRaisedGo("go.mod", moduleGo, p.goVersion())
	p.printRaisedGo("go.work", workspaceGo, p.workspace.goVersion())
	p.printRaisedKubernetes(formerKubernetes, kubernetesVersions(p.mod))
	p.say("To go back: wherry migrate --undo %s (or make migrate with UNDO=1). This requires go.mod%s, go.sum%[2]s and %s.",
		tool.Quote(p.dir), backupSuffix, recordFile)

	p.say("Compiling the operator and its tests. This can take a few minutes the first time.")
	diagnostics := compile(ctx, p)
	if ctx.Err() != nil {
		return fmt.Errorf("migrated, but not compiled: %w", context.Cause(ctx))
	}

	if diagnostics == "" {
		p.say("It builds.%s", code.EnvtestAdvice())
		p.printTodo(slices.Concat(p.todo, code.Findings))
		p.printSilentChanges(runtimeVersion)
		p.printNextSteps(ctx, to)
		return nil
	}

	p.say("It does not build yet:\n\n%s", diagnostics)
	p.printTodo(slices.Concat(editsSince(runtimeVersion), code.Edits, explain(diagnostics, p.mod, code), p.todo, code.Findings))
	return errors.New("the operator does not build yet: fix the errors above, then repeat this command")
}

// migrate switches the project to target, records the changes for Undo, and updates the vendor
// directory.
func (p *project) migrate(ctx context.Context, target origin.Origin) error {
	return withVendor(ctx, p, func() error { return p.useRecorded(ctx, target) })
}

// useRecorded is like use, but also records the changes to go.mod so that Undo can revert them.
func (p *project) useRecorded(ctx context.Context, target origin.Origin) error {
	j := journal{p}
	r, err := j.begin(ctx)
	if err != nil {
		return err
	}

	before := directives(p.mod)
	earlierChanges := r.Changes
	noUserEdits := r.Fingerprint == j.fingerprint()
	p.checkpoint = func() error {
		// There are several checkpoints in a run. Each recomputes the changes of the whole run, and
		// adds them to those of earlier runs.
		r.Changes = maps.Clone(earlierChanges)
		r.add(before, directives(p.mod))

		// A matching fingerprint lets Undo restore the backups, which would lose any edits by the
		// user.
		r.Fingerprint = ""
		if noUserEdits {
			r.Fingerprint = j.fingerprint()
		}
		return r.write(p.path(recordFile))
	}

	if err := p.use(ctx, target); err != nil {
		return err
	}
	return p.checkpoint()
}

// use updates go.mod, go.sum and go.work so that the project builds with the Wherry at target. It
// adds to p.todo whatever the user has to fix by hand.
func (p *project) use(ctx context.Context, target origin.Origin) error {
	p.say("Updating go.mod and go.sum. This may download modules.")
	stagingVersion, err := kubernetesOf(ctx, target)
	if err != nil {
		return err
	}

	for _, r := range p.mod.Replace {
		if r.Old.Path == origin.ControllerRuntime && !usesWherry(p.mod) {
			p.todo = append(p.todo, "go.mod: controller-runtime was replaced by "+r.New.String()+
				": check whether you depend on changes in that replacement")
		}
	}

	// Only a move to a different published version needs the checksums that tidy adds. A project
	// that already uses Wherry can otherwise skip tidy, and keep its unused requirements.
	update := p.tidy
	if canSkipTidy := usesWherry(p.mod) && (target.Checkout != "" || origin.UsedBy(p.mod, p.dir) == target); canSkipTidy && !p.alwaysTidy {
		update = p.complete
	}

	if err := p.require(target); err != nil {
		return err
	}
	wherryVersion := origin.Required(p.mod, origin.Root)

	// Update at least once, and repeat until no Kubernetes module is too old. An update can add
	// further Kubernetes modules, at whatever version some library requires.
	for first := true; first || len(neededUpgrades(p.mod, stagingVersion)) > 0; first = false {
		if err := raiseKubernetes(p.mod, stagingVersion); err != nil {
			return err
		}
		if err := update(ctx); err != nil {
			return err
		}
		update = p.complete // unlike tidy, this never drops a raised requirement, so the loop ends
	}

	if err := p.keepRequired(ctx, wherryVersion); err != nil {
		return err
	}

	// This must follow the updates, which can add a requirement on controller-runtime.
	if err := raiseRuntime(p.mod); err != nil {
		return err
	}

	// The required versions are settled, so Wherry's replace directives can be limited to them.
	if err := target.Loosen(p.mod, p.workspace.otherModules()...); err != nil {
		return err
	}
	if err := p.complete(ctx); err != nil {
		return err
	}

	p.todo = slices.Concat(
		p.todo,
		replacementFindings("go.mod", p.mod.Replace, stagingVersion),
		p.workspace.findings(stagingVersion),
		p.nestedFindings(target),
	)
	return p.workspace.setGo(p.workspace.goVersion(), p.mod)
}

// require adds the require and replace directives for target to p.mod. See [origin.Origin.Force].
func (p *project) require(target origin.Origin) error {
	// Avoid Wherry's test module if possible, because it raises the versions of libraries that only
	// envtest needs. A project that requires controller-runtime gets it anyway, through the compat
	// module that replaces controller-runtime.
	needsTest := origin.Required(p.mod, origin.Test) != "" || origin.Required(p.mod, origin.ControllerRuntime) != ""

	// Add the requirements as indirect. They go into the last require block, and if that block had
	// a direct requirement, tidy would start yet another block for the indirect ones.
	for _, path := range []string{origin.Root, origin.Test} {
		if origin.Required(p.mod, path) == "" {
			p.mod.AddNewRequire(path, "v0.0.0", true) // Force sets the version
		}
	}

	err := target.Force(p.mod, p.dir)
	if err != nil || needsTest {
		return err
	}
	err = p.mod.DropRequire(origin.Test)
	p.mod.Cleanup()
	return err
}

// keepRequired restores the requirement on Wherry's root module if tidy has dropped it, which
// happens when no code imports Wherry yet. Without the requirement, the user's next tidy would
// choose the latest release, and silently raise the versions of Go and of libraries.
func (p *project) keepRequired(ctx context.Context, version string) error {
	if origin.Required(p.mod, origin.Root) != "" {
		return nil
	}

	p.mod.AddNewRequire(origin.Root, version, true)

	// The go command reads the requirements of a module that is not imported only when it needs the
	// whole module graph. Listing a pattern forces that.
	return p.update(ctx, "list", "-mod=mod", "-m", origin.Root+"/...")
}

// usesWherry reports whether mod has the replace directives that a migration adds.
func usesWherry(mod *modfile.File) bool {
	return slices.ContainsFunc(mod.Replace, func(r *modfile.Replace) bool {
		return r.Old.Path == origin.Root || r.New.Path == origin.Root+"/compat"
	})
}
