// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// Undo takes back what Run has changed in dir, and keeps what the user has changed since.
func Undo(ctx context.Context, out io.Writer, dir string) error {
	p, err := open(ctx, out, dir)
	if err != nil {
		return err
	}
	j := journal{p}
	if !j.migrated() && !exists(p.path(recordFile)) {
		if usesWherry(p.mod) {
			return fmt.Errorf("%s has no record of a migration: remove the lines with Wherry from go.mod, "+
				"and run go get %s@%s and go mod tidy", p.dir, origin.ControllerRuntime, origin.API)
		}
		return fmt.Errorf("%s does not use Wherry: nothing was migrated there, or it was restored already", p.dir)
	}
	code, err := inspect(p.dir, false)
	if err != nil {
		return err
	}
	r, err := j.read(ctx)
	if err != nil {
		return err
	}
	u := undoing{project: p, clientGo: r.Changes["require "+clientGo]}
	if code.importsWherry != "" {
		maps.DeleteFunc(r.Changes, func(key string, _ change) bool {
			return key != "replace "+origin.ControllerRuntime && key != runtimeRequirement
		})
		p.todo = append(p.todo, code.importsWherry+": this imports Wherry itself, so its modules and the versions that they need stay in go.mod")
	}
	untouched := r.Fingerprint == j.fingerprint() && exists(p.path("go.mod"+kept)) && code.importsWherry == ""
	if err := p.atomically(func() error { return u.run(ctx, r, untouched) }); err != nil {
		return err
	}
	if untouched {
		p.say("go.mod and go.sum in %s are as they were before the migration.", p.dir)
	} else {
		p.say("The migration of %s is taken back. Your later edits are kept; go mod tidy removes what is not used.", p.dir)
	}
	if version := origin.Required(p.mod, origin.ControllerRuntime); version != "" && semver.Compare(version, "v0.24") < 0 {
		p.todo = append(p.todo, fmt.Sprintf("Code that you edited for Wherry may not compile with controller-runtime %s: take those edits back, or run `go get %s@%s`",
			version, origin.ControllerRuntime, origin.API))
	}
	p.list(slices.Concat(p.todo, p.workspace.stillMigrated(), p.nestedMigrations()))
	return nil
}

// An undoing takes a migration back.
type undoing struct {
	*project
	clientGo change // what the migration did to its requirement
}

func (u undoing) run(ctx context.Context, r *record, untouched bool) (err error) {
	v := findVendor(u.project)
	generated := v != nil && v.isGenerated(ctx)
	if untouched {
		err = u.restore()
	} else {
		err = u.merge(ctx, r)
	}
	if err != nil {
		return err
	}
	if r.WorkspaceGo != "" && u.workspace.goVersion() == r.Changes["go"].To.Value {
		if err := u.workspace.setGo(r.WorkspaceGo, u.mod); err != nil {
			return err
		}
	}
	for _, name := range []string{"go.mod" + kept, "go.sum" + kept, recordFile} {
		if err := setContent(u.path(name), nil); err != nil {
			return err
		}
	}
	if v == nil || v.fits(ctx) {
		return nil
	}
	return v.replace(ctx, !generated)
}

// restore puts the copies back.
func (u undoing) restore() (err error) {
	for _, name := range []string{"go.sum", "go.mod"} {
		if err := copyContent(u.path(name+kept), u.path(name)); err != nil {
			return err
		}
	}
	u.mod, err = readMod(u.path("go.mod"))
	return err
}

// merge takes the recorded changes out of go.mod, and adds the former checksums to go.sum.
func (u undoing) merge(ctx context.Context, r *record) error {
	former, err1 := content(u.path("go.sum" + kept))
	current, err2 := content(u.path("go.sum"))
	if err := errors.Join(err1, err2, r.revert(u.mod)); err != nil {
		return err
	}
	u.mod.SortBlocks()
	sums := strings.FieldsFunc(string(former)+"\n"+string(current), func(r rune) bool { return r == '\n' || r == '\r' })
	slices.Sort(sums)
	if err := setContent(u.path("go.sum"), []byte(strings.Join(slices.Compact(sums), "\n")+"\n")); err != nil {
		return err
	}
	u.say("Updating go.mod and go.sum. This may download modules.")
	if err := u.complete(ctx); err != nil {
		return err
	}
	return u.fitRuntime(ctx)
}
