// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/inspect"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// An upgrade moves a project from one version or checkout of Wherry to another.
type upgrade struct {
	*project
	from, to origin.Origin
	before   map[string]directive // the lines of go.mod before the upgrade
}

// Upgrade moves the module that contains dir to another version of Wherry, along with the other
// modules in its workspace that use Wherry. It then prints what has changed, and compiles the
// module. If the module does not compile, Upgrade returns an error but leaves it upgraded. After
// any other error, nothing has changed.
//
// command is the version or checkout that the running wherry command was built from. query is a
// version query as accepted by go get, and may select an older version. If query is empty, Upgrade
// chooses the command's checkout if there is one, and otherwise the latest version, but it never
// downgrades the module.
func Upgrade(ctx context.Context, out io.Writer, command origin.Origin, dir, query string) error {
	u, err := prepareUpgrade(ctx, out, command, dir, query)
	if errors.Is(err, errAlreadyNewer) {
		return nil // the user has been told how to downgrade
	}
	if err != nil {
		return err
	}

	if err := u.moveAll(ctx); err != nil {
		return err
	}
	u.report(ctx)
	return u.build(ctx)
}

// errAlreadyNewer means that an upgrade would move the module to an older version of Wherry.
var errAlreadyNewer = errors.New("the module already uses a newer version of Wherry")

// prepareUpgrade chooses the target version as described at Upgrade, without changing the project.
// It returns errAlreadyNewer if query is empty and the module already uses a newer version.
func prepareUpgrade(ctx context.Context, out io.Writer, command origin.Origin, dir, query string) (*upgrade, error) {
	dir, err := moduleOf(ctx, dir)
	if err != nil {
		return nil, err
	}
	u, err := openUpgrade(ctx, out, dir)
	if err != nil {
		return nil, err
	}

	u.to = command
	if query != "" || command.Checkout == "" {
		if err := u.download(ctx, cmp.Or(query, "latest")); err != nil {
			return nil, fmt.Errorf("nothing was changed: %w", err)
		}
	}

	if query == "" {
		if err := u.refuseDowngrade(ctx); err != nil {
			return nil, err
		}
	}
	return u, nil
}

// moduleOf returns the root directory of the module that contains dir.
func moduleOf(ctx context.Context, dir string) (string, error) {
	name, err := tool.Run(ctx, dir, "go", "env", "GOMOD")
	if err == nil && (name == "" || name == os.DevNull) {
		err = errors.New("not inside a Go module: run the command in your project, where its go.mod is")
	}
	return filepath.Dir(name), err
}

// openUpgrade opens the module in dir, which must already use Wherry. The caller sets the target.
func openUpgrade(ctx context.Context, out io.Writer, dir string) (*upgrade, error) {
	p, err := open(ctx, out, dir)
	if err != nil {
		return nil, err
	}
	if !needsWherry(p.mod) {
		return nil, fmt.Errorf("%s does not use Wherry: run wherry pin to add it", p.dir)
	}
	return &upgrade{project: p, from: origin.UsedBy(p.mod, p.dir), before: directives(p.mod)}, nil
}

// needsWherry reports whether mod depends on Wherry, through a migration or a direct requirement.
func needsWherry(mod *modfile.File) bool {
	return usesWherry(mod) || origin.Required(mod, origin.Root) != ""
}

// download resolves query to a published version, stores it in u.to, and downloads all of its
// modules. A failed download must be caught here, because in a workspace, tidy runs with -e and
// would ignore it.
func (u *upgrade) download(ctx context.Context, query string) (err error) {
	u.say("Looking up Wherry at %s.", query)
	if u.to, err = origin.Resolve(ctx, query); err != nil {
		return fmt.Errorf("%w\nVERSION is a published release such as v0.7.0, latest, a branch or a commit. "+
			"To use a checkout, build the command there and omit VERSION", err)
	}

	for _, moduleDir := range []string{".", "test", "compat"} {
		if _, err := u.to.Dir(ctx, moduleDir); err != nil {
			return fmt.Errorf("%w\nIf Wherry %s is newer than this command, install that version of the wherry command, and try again",
				err, u.to)
		}
	}
	return nil
}

// refuseDowngrade returns errAlreadyNewer, and prints how to force a downgrade, if the project uses
// a newer version than u.to. It also fails if the versions cannot be compared.
func (u *upgrade) refuseDowngrade(ctx context.Context) error {
	forceCommand := "wherry upgrade " + u.to.Version
	if u.to.Checkout != "" {
		forceCommand = "wherry pin " + tool.Quote(u.dir)
	}

	isDowngrade, err := u.to.OlderThan(ctx, u.from)
	if err != nil {
		return fmt.Errorf("nothing was changed: Wherry %s may be older than the version that the project uses: %w\nTo use it anyway: %s",
			u.to, err, forceCommand)
	}
	if isDowngrade {
		u.say("Nothing was changed: %s uses Wherry %s, which is newer than Wherry %s.\nTo downgrade: %s", u.dir, u.from, u.to, forceCommand)
		return errAlreadyNewer
	}
	return nil
}

// moveAll moves the project, and the other modules in its workspace that use Wherry, to u.to.
// Either all of them move or none does, because the go command rejects a workspace with conflicting
// replacements.
func (u *upgrade) moveAll(ctx context.Context) error {
	var others []*project
	for _, mod := range u.workspace.otherModules() {
		if needsWherry(mod) && !isWherry(mod) {
			others = append(others, &project{dir: filepath.Dir(mod.Syntax.Name), mod: mod, out: u.out})
		}
	}

	moveWithVendor := func() error {
		return withFreshVendor(ctx, u.project, u.to, func() error { return u.moveModules(ctx, others) })
	}
	return u.atomically(moveWithVendor, others...)
}

// moveModules moves the other modules of the workspace to u.to, and then the project itself.
// Reminders about the other modules' vendor directories go on the project's to-do list, because
// that is the only list that is printed.
func (u *upgrade) moveModules(ctx context.Context, others []*project) error {
	for _, other := range others {
		u.say("%s is in the same workspace, so it is updated too.", other.dir)
		if err := other.moveExactly(ctx, u.to); err != nil {
			return err
		}

		// A vendor directory next to go.work is left to withFreshVendor. Any other has to be
		// updated by the user.
		if exists(other.path("vendor/modules.txt")) && !exists(other.path("go.work")) {
			u.todo = append(u.todo, fmt.Sprintf("%s: this directory still contains the previous version of Wherry: "+
				"run `GOWORK=off go -C %s mod vendor`", other.path("vendor"), tool.Quote(other.dir)))
		}
	}
	return u.moveExactly(ctx, u.to)
}

// moveExactly is like move, but always runs go mod tidy, and fails if a library forces a later
// version of Wherry than target.
func (p *project) moveExactly(ctx context.Context, target origin.Origin) (err error) {
	// Reload the workspace, because its other modules may have been moved in the meantime.
	if p.workspace, err = findWorkspace(ctx, p.dir); err != nil {
		return err
	}

	if err := p.move(ctx, target, tidyAlways); err != nil {
		return err
	}

	if actual := p.selectedOrigin(target); actual != target {
		return fmt.Errorf("a dependency of %s requires Wherry %s: choose that version or later. "+
			"Run `go mod graph` to find the dependency", p.dir, actual)
	}
	return nil
}

// move switches a module that already uses Wherry to target.
func (p *project) move(ctx context.Context, target origin.Origin, policy tidyPolicy) error {
	// In a migrated project, record the changes so that Undo does not mistake them for the user's.
	if exists(p.path(recordFile)) {
		return p.useRecorded(ctx, target, policy)
	}
	return p.use(ctx, target, policy)
}

// selectedOrigin returns the version or checkout of Wherry that the project uses after a move to
// target. That is target itself, unless a library requires a later release.
func (p *project) selectedOrigin(target origin.Origin) origin.Origin {
	if version := origin.Required(p.mod, origin.Root); target.IsRelease() && version != "" {
		return origin.Origin{Version: version}
	}
	return target
}

// report prints which versions have changed, and where to start reading the changelog.
func (u *upgrade) report(ctx context.Context) {
	// Even if the version is the same, go.mod may have changed. The user may have upgraded Wherry's
	// root module with go get, which leaves the replace directive for controller-runtime at the old
	// version. In that case, this command has just updated the directive.
	const compatKey = "replace " + origin.ControllerRuntime
	switch {
	case u.from == u.to && u.before[compatKey] == directives(u.mod)[compatKey]:
		u.say("%s uses Wherry %s, as before.", u.dir, u.to)
	case u.from == u.to || u.from == origin.Origin{}:
		u.say("%s now uses Wherry %s for all Wherry modules.", u.dir, u.to)
	default:
		u.say("%s uses Wherry %s instead of Wherry %s.", u.dir, u.to, u.from)
	}

	if isDowngrade, err := u.to.OlderThan(ctx, u.from); err != nil {
		u.say("This may be a downgrade. The two versions cannot be compared: %v", err)
	} else if isDowngrade {
		u.say("This is a downgrade. To go back: %s", u.wayBack())
	}

	u.reportMoved()

	if dir, err := u.to.Dir(ctx, "."); err == nil { // the move has already downloaded the module
		changelog := filepath.Join(dir, "CHANGELOG.md")
		u.say("The changelog is %s.", changelog)
		if start := whereToRead(ctx, changelog, u.from, u.to); start != "" {
			u.say("%s", start)
		}
	}
}

// reportMoved prints the versions of Go and of direct dependencies that have changed along with
// Wherry's.
func (u *upgrade) reportMoved() {
	if lines := u.versionChanges(); len(lines) > 0 {
		u.say("These versions have changed too:")
		for _, line := range lines {
			u.say("  %s", line)
		}
	}
}

// versionChanges returns a line "NAME OLD => NEW" for the Go version and for each direct
// requirement, if it has changed. Wherry's own modules are left out.
func (u *upgrade) versionChanges() (lines []string) {
	addIfChanged := func(key, name, newVersion string) {
		if oldVersion := u.before[key].Value; oldVersion != "" && oldVersion != newVersion && !isPin(key) {
			lines = append(lines, fmt.Sprintf("%s %s => %s", name, oldVersion, newVersion))
		}
	}

	if u.mod.Go != nil {
		addIfChanged("go", "go", u.mod.Go.Version)
	}
	for _, r := range u.mod.Require {
		// The required controller-runtime version is irrelevant, because Wherry replaces it.
		if !r.Indirect && r.Mod.Path != origin.ControllerRuntime {
			addIfChanged("require "+r.Mod.Path, r.Mod.Path, r.Mod.Version)
		}
	}
	return lines
}

// wayBack returns instructions for returning to the previous version of Wherry.
func (u *upgrade) wayBack() string {
	if semver.IsValid(u.from.Version) {
		return "wherry upgrade " + u.from.Version
	}
	return "restore go.mod and go.sum from version control"
}

// build compiles the upgraded project, and lists what is left to do.
func (u *upgrade) build(ctx context.Context) error {
	u.say("Compiling the operator and its tests. This can take a few minutes.")
	diagnostics := compile(ctx, u.project)
	if ctx.Err() != nil {
		return fmt.Errorf("upgraded, but not compiled: %w", context.Cause(ctx))
	}

	code, err := inspect.Project(u.dir, false)
	if err != nil {
		return fmt.Errorf("upgraded, but not checked: %w", err)
	}

	todo := slices.Concat(explain(diagnostics, u.mod, code), u.todo, u.workspace.overrides(), code.OldToolchains(u.mod))
	if diagnostics == "" {
		u.say("%s Run your tests next.", buildVerdict(ctx, u.project, code.BuildTags))
		u.printTodo(todo)
		return nil
	}

	u.say("It does not build yet:\n\n%s", diagnostics)
	u.printTodo(todo)
	if u.from == u.to {
		return errors.New("the operator does not build yet: fix the errors above")
	}
	return fmt.Errorf("the operator does not build yet: fix the errors above. To go back: %s", u.wayBack())
}
