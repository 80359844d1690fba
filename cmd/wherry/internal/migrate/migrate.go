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
	if (journal{p}).migrated() {
		p.say("To go back: wherry migrate --undo %s (or make migrate with UNDO=1). This requires go.mod%s, go.sum%[2]s and %s.",
			tool.Quote(p.dir), backupSuffix, recordFile)
	} else {
		p.say("It was already migrated, and has no %s, so wherry migrate --undo cannot go back.", recordFile)
	}

	p.say("Compiling the operator and its tests. This can take a few minutes the first time.")
	diagnostics := compile(ctx, p)
	if ctx.Err() != nil {
		return fmt.Errorf("migrated, but not compiled: %w", context.Cause(ctx))
	}

	if diagnostics == "" {
		p.say("%s%s", buildVerdict(ctx, p, code.BuildTags), code.EnvtestAdvice())
		p.printTodo(slices.Concat(p.todo, code.Findings))
		p.printSilentChanges(runtimeVersion)
		p.printNextSteps(ctx, to)
		return nil
	}

	p.say("It does not build yet:\n\n%s", diagnostics)
	p.printTodo(slices.Concat(editsSince(runtimeVersion), code.Edits, explain(diagnostics, p.mod, code), p.todo, code.Findings))
	return errors.New("the operator does not build yet: fix the errors above, then repeat this command")
}

// migrate switches the project to target, records the changes for Undo if it can, and updates the
// vendor directory.
func (p *project) migrate(ctx context.Context, target origin.Origin) error {
	use := p.useRecorded
	if (journal{p}).isLost() {
		use = p.use
	}
	return withVendor(ctx, p, func() error { return use(ctx, target, tidyIfNeeded) })
}

// A tidyPolicy determines whether project.use runs go mod tidy. It can be worth skipping, because
// tidy also drops the requirements that no code uses yet.
type tidyPolicy int

const (
	// tidyIfNeeded skips tidy if the project can do without it; see canSkipTidy.
	tidyIfNeeded tidyPolicy = iota
	tidyAlways
)

// useRecorded is like use, but also records the changes to go.mod so that Undo can revert them.
func (p *project) useRecorded(ctx context.Context, target origin.Origin, policy tidyPolicy) (err error) {
	p.recorder, err = newRecorder(p)
	if err != nil {
		return err
	}

	if err := p.use(ctx, target, policy); err != nil {
		return err
	}
	return p.recorder.save()
}

// use updates go.mod, go.sum and go.work so that the project builds with target, a version or
// checkout of Wherry. It is the core of the migrate, pin and upgrade commands, and takes these
// steps:
//
//  1. Add the directives for Wherry, and upgrade the Kubernetes modules to match.
//  2. Let the go command resolve the dependencies, and upgrade any Kubernetes modules that it adds.
//  3. Limit Wherry's replace directives to the versions that are now required.
//  4. Add to p.todo whatever the user has to fix by hand, and update the Go version in go.work.
func (p *project) use(ctx context.Context, target origin.Origin, policy tidyPolicy) error {
	p.say("Updating go.mod and go.sum. This may download modules.")
	wherryKubernetes, err := kubernetesOf(ctx, target)
	if err != nil {
		return err
	}
	stagingVersion := stagingVersionFor(p.mod, wherryKubernetes)

	for _, r := range p.mod.Replace {
		if r.Old.Path == origin.ControllerRuntime && !usesWherry(p.mod) {
			p.todo = append(p.todo, "go.mod: controller-runtime was replaced by "+r.New.String()+
				": check whether you depend on changes in that replacement")
		}
	}

	// Decide this first, because p.require makes go.mod look as if it already used target.
	skipTidy := policy == tidyIfNeeded && p.canSkipTidy(target)

	if err := p.require(target); err != nil {
		return err
	}
	wherryVersion := origin.Required(p.mod, origin.Root)

	if err := raiseKubernetes(p.mod, stagingVersion); err != nil {
		return err
	}
	if skipTidy {
		err = p.complete(ctx)
	} else {
		err = p.tidy(ctx)
	}
	if err != nil {
		return err
	}

	addedOutdated := len(neededUpgrades(p.mod, stagingVersion)) > 0
	if err := p.raiseAddedKubernetes(ctx, stagingVersion); err != nil {
		return err
	}
	if addedOutdated && !skipTidy {
		// Remove the checksums of the outdated versions, or a check for a tidy module would fail.
		if err := p.tidy(ctx); err != nil {
			return err
		}
	}
	if err := p.keepRequired(ctx, wherryVersion); err != nil {
		return err
	}

	// Do this after the updates, because they can add a requirement on controller-runtime.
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

// canSkipTidy reports whether the project can switch to target without go mod tidy. Once a project
// uses Wherry, only a move to a different published version needs the checksums that tidy adds.
func (p *project) canSkipTidy(target origin.Origin) bool {
	return usesWherry(p.mod) && (target.Checkout != "" || origin.UsedBy(p.mod, p.dir) == target)
}

// raiseAddedKubernetes upgrades any outdated Kubernetes modules that the go command has just added
// to go.mod. The go command picks the version that some library requires, which may be older than
// stagingVersion. An upgrade can pull in more modules, so this repeats until none is outdated.
func (p *project) raiseAddedKubernetes(ctx context.Context, stagingVersion string) error {
	for len(neededUpgrades(p.mod, stagingVersion)) > 0 {
		if err := raiseKubernetes(p.mod, stagingVersion); err != nil {
			return err
		}
		// Unlike tidy, complete never drops a raised requirement, so the loop ends.
		if err := p.complete(ctx); err != nil {
			return err
		}
	}
	return nil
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

	// List a pattern to force the go command to load the whole module graph. Otherwise, it would not
	// read the requirements of a module that nothing imports.
	return p.update(ctx, "list", "-mod=mod", "-m", origin.Root+"/...")
}

// usesWherry reports whether mod has the replace directives that a migration adds.
func usesWherry(mod *modfile.File) bool {
	return slices.ContainsFunc(mod.Replace, func(r *modfile.Replace) bool {
		return r.Old.Path == origin.Root || r.New.Path == origin.Root+"/compat"
	})
}
