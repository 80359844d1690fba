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

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// upgrade moves a project from one Wherry to another.
type upgrade struct {
	*project
	from, to origin.Origin
	before   map[string]directive // go.mod as it was
}

// Upgrade moves the module that dir is in to another Wherry, together with the modules of its workspace that use Wherry. Then it
// compiles the module, and prints what has changed. If it does not compile, that is an error, and it stays upgraded. After any other
// error nothing has changed.
//
// query is what go get takes as a version, and may name an older one. Without it, Upgrade takes the checkout of the command, or else
// the latest version, but never an older Wherry than the module has.
func Upgrade(ctx context.Context, out io.Writer, command origin.Origin, dir, query string) error {
	u, err := prepareUpgrade(ctx, out, command, dir, query)
	if u == nil {
		return err
	}
	if err := u.moveAll(ctx); err != nil {
		return err
	}
	u.report(ctx)
	return u.build(ctx)
}

// prepareUpgrade chooses the Wherry for Upgrade, and changes nothing. It returns neither an upgrade nor an error if the module stays
// on a newer one.
func prepareUpgrade(ctx context.Context, out io.Writer, command origin.Origin, dir, query string) (*upgrade, error) {
	dir, err := moduleOf(ctx, dir)
	if err != nil {
		return nil, err
	}
	u, err := openUpgrade(ctx, out, dir)
	if err != nil {
		return nil, err
	}
	if u.to = command; query != "" || command.Checkout == "" {
		if err := u.download(ctx, cmp.Or(query, "latest")); err != nil {
			return nil, fmt.Errorf("nothing was changed: %w", err)
		}
	}
	if query == "" {
		if stays, err := u.staysNewer(ctx); stays || err != nil {
			return nil, err
		}
	}
	return u, nil
}

// moduleOf returns the folder of the module that dir is in.
func moduleOf(ctx context.Context, dir string) (string, error) {
	name, err := tool.Run(ctx, dir, "go", "env", "GOMOD")
	if err == nil && (name == "" || name == os.DevNull) {
		err = errors.New("this folder is in no Go module: run the command in your project, where its go.mod is")
	}
	return filepath.Dir(name), err
}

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

// needsWherry reports whether mod is that of a project which was migrated, or imports Wherry itself.
func needsWherry(mod *modfile.File) bool {
	return usesWherry(mod) || origin.Required(mod, origin.Root) != ""
}

// download makes a published version the goal. It gets all its modules now, because in a workspace tidy goes on without one.
func (u *upgrade) download(ctx context.Context, query string) (err error) {
	u.say("Looking up Wherry at %s.", query)
	if u.to, err = origin.Resolve(ctx, query); err != nil {
		return fmt.Errorf("%w\nVERSION is a published release such as v0.7.0, latest, a branch or a commit. "+
			"To use a checkout, build the command there and give no VERSION", err)
	}
	for _, folder := range []string{".", "test", "compat"} {
		if _, err := u.to.Dir(ctx, folder); err != nil {
			return fmt.Errorf("%w\nIf that Wherry is newer than this command, try its own: go run %s/cmd/wherry@%s upgrade %[3]s", err, origin.Root, u.to)
		}
	}
	return nil
}

// staysNewer reports whether the project has a newer Wherry than the goal, and then says how to go down.
func (u *upgrade) staysNewer(ctx context.Context) (bool, error) {
	insist := "wherry upgrade " + u.to.Version
	if u.to.Checkout != "" {
		insist = "wherry pin " + tool.Quote(u.dir)
	}
	down, err := u.to.OlderThan(ctx, u.from)
	if err != nil {
		return false, fmt.Errorf("nothing was changed: Wherry %s may be older than the project's: %w\nTo use it anyway: %s", u.to, err, insist)
	}
	if down {
		u.say("Nothing was changed: %s uses Wherry %s, which is newer than Wherry %s.\nTo go down: %s", u.dir, u.from, u.to, insist)
	}
	return down, nil
}

// moveAll changes the project and the modules beside it, all or none: the go command refuses a workspace with two Wherrys.
func (u *upgrade) moveAll(ctx context.Context) error {
	var others []*project
	for _, mod := range u.workspace.otherModules() {
		if needsWherry(mod) && !isWherry(mod) {
			others = append(others, &project{dir: filepath.Dir(mod.Syntax.Name), mod: mod, out: u.out})
		}
	}
	return u.atomically(func() error {
		return withFreshVendor(ctx, u.project, u.to, func() error {
			for _, other := range others {
				u.say("%s is in the same workspace, and moves too.", other.dir)
				if err := other.moveExactly(ctx, u.to); err != nil {
					return err
				}
				if exists(other.path("vendor/modules.txt")) && !exists(other.path("go.work")) {
					u.todo = append(u.todo, fmt.Sprintf("%s: it has the former Wherry: run `GOWORK=off go -C %s mod vendor`", other.path("vendor"), tool.Quote(other.dir)))
				}
			}
			return u.moveExactly(ctx, u.to)
		})
	}, others...)
}

// moveExactly is move, but it always tidies, and fails if the module ends up with another Wherry.
func (p *project) moveExactly(ctx context.Context, to origin.Origin) (err error) {
	if p.workspace, err = findWorkspace(ctx, p.dir); err != nil { // its other modules may have moved by now
		return err
	}
	p.alwaysTidy = true
	if err := p.move(ctx, to); err != nil {
		return err
	}
	if used := p.used(to); used != to {
		return fmt.Errorf("a library of %s requires Wherry %s: choose that or a later one. `go mod graph` shows the library", p.dir, used)
	}
	return nil
}

// move is use for a module that has Wherry already.
func (p *project) move(ctx context.Context, to origin.Origin) error {
	if exists(p.path(recordFile)) || (journal{p}).hasOnlyCopies() { // undo must not take these changes for the user's
		return p.useRecorded(ctx, to)
	}
	return p.use(ctx, to)
}

// used returns the Wherry that the project has after a move. That is the goal, unless a library requires a later release.
func (p *project) used(goal origin.Origin) origin.Origin {
	if version := origin.Required(p.mod, origin.Root); goal.IsRelease() && version != "" {
		return origin.Origin{Version: version}
	}
	return goal
}

// report says what has changed.
func (u *upgrade) report(ctx context.Context) {
	// go get may have moved the root module already, but it never moves compat.
	const compat = "replace " + origin.ControllerRuntime
	switch {
	case u.from == u.to && u.before[compat] == directives(u.mod)[compat]:
		u.say("%s uses Wherry %s, as before.", u.dir, u.to)
	case u.from == u.to || u.from == origin.Origin{}:
		u.say("%s uses Wherry %s, now for all its modules.", u.dir, u.to)
	default:
		u.say("%s uses Wherry %s instead of Wherry %s.", u.dir, u.to, u.from)
	}
	if down, err := u.to.OlderThan(ctx, u.from); err != nil {
		u.say("This may be a downgrade. The two cannot be compared: %v", err)
	} else if down {
		u.say("This is a downgrade. To go back: %s", u.wayBack())
	}
	u.reportMoved()
	if dir, err := u.to.Dir(ctx, "."); err == nil { // it was downloaded
		changelog := filepath.Join(dir, "CHANGELOG.md")
		u.say("The changelog is %s.", changelog)
		if start := whereToRead(ctx, changelog, u.from, u.to); start != "" {
			u.say("%s", start)
		}
	}
}

func (u *upgrade) reportMoved() {
	if moved := u.moved(); len(moved) > 0 {
		u.say("These have moved too:")
		for _, line := range moved {
			u.say("  %s", line)
		}
	}
}

// moved returns a line for the version of Go and for each direct requirement that has changed, except for Wherry's own.
func (u *upgrade) moved() (lines []string) {
	note := func(key, name, now string) {
		if was := u.before[key].Value; was != "" && was != now && !isPin(key) {
			lines = append(lines, fmt.Sprintf("%s %s => %s", name, was, now))
		}
	}
	if u.mod.Go != nil {
		note("go", "go", u.mod.Go.Version)
	}
	for _, r := range u.mod.Require {
		if !r.Indirect && r.Mod.Path != origin.ControllerRuntime { // that is Wherry at any version
			note("require "+r.Mod.Path, r.Mod.Path, r.Mod.Version)
		}
	}
	return lines
}

// wayBack says how to get the former Wherry again.
func (u *upgrade) wayBack() string {
	if semver.IsValid(u.from.Version) {
		return "wherry upgrade " + u.from.Version
	}
	return "restore go.mod and go.sum from version control"
}

// build compiles the upgraded project, and lists what is left to do.
func (u *upgrade) build(ctx context.Context) error {
	u.say("Compiling the operator and its tests. This may take minutes.")
	complaints := compile(ctx, u.project)
	if ctx.Err() != nil {
		return fmt.Errorf("upgraded, but not compiled: %w", context.Cause(ctx))
	}
	code, err := inspect(u.dir, false)
	if err != nil {
		return fmt.Errorf("upgraded, but not checked: %w", err)
	}
	todo := slices.Concat(explain(complaints, u.mod), u.todo, u.workspace.overrides(), code.oldToolchains(u.mod))
	if complaints == "" {
		u.say("It builds. Run your tests next.")
		u.list(todo)
		return nil
	}
	u.say("It does not build yet:\n\n%s", complaints)
	u.list(todo)
	if u.from == u.to {
		return errors.New("the operator does not build yet: edit the places above")
	}
	return fmt.Errorf("the operator does not build yet: edit the places above. To go back: %s", u.wayBack())
}
