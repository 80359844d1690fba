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
	if !p.migrated() && !exists(p.path(recordFile)) {
		if usesWherry(p.mod) {
			return fmt.Errorf("%s has no record of a migration: remove the lines with Wherry from go.mod, and run go mod tidy", p.dir)
		}
		return fmt.Errorf("%s does not use Wherry: nothing was migrated there, or it was restored already", p.dir)
	}
	code, err := inspect(p.dir, false)
	if err != nil {
		return err
	}
	r, err := p.readRecord(ctx)
	if err != nil {
		return err
	}
	if code.importsWherry != "" {
		maps.DeleteFunc(r.Changes, func(key string, _ change) bool { return key != "replace "+origin.ControllerRuntime })
		p.todo = append(p.todo, code.importsWherry+": this imports Wherry itself, so its modules and the versions that they need stay in go.mod")
	}
	untouched := r.Fingerprint == p.fingerprint() && exists(p.path("go.mod"+kept)) && code.importsWherry == ""
	if err := p.atomically(func() error { return p.undo(ctx, r, untouched) }); err != nil {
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
	p.list(append(p.todo, p.workspace.stillMigrated()...))
	return nil
}

func (p *project) undo(ctx context.Context, r *record, untouched bool) (err error) {
	v := p.vendoring()
	generated := v != nil && v.vendorIsGenerated(ctx)
	if untouched {
		err = p.restore()
	} else {
		err = p.merge(ctx, r)
	}
	if err != nil {
		return err
	}
	if r.WorkspaceGo != "" && p.workspace.goVersion() == r.Changes["go"].To.Value {
		if err := p.workspace.setGo(r.WorkspaceGo, p.mod); err != nil {
			return err
		}
	}
	for _, name := range []string{"go.mod" + kept, "go.sum" + kept, recordFile} {
		if err := setContent(p.path(name), nil); err != nil {
			return err
		}
	}
	if v == nil || v.vendorFits(ctx) {
		return nil
	}
	return v.replaceVendor(ctx, !generated)
}

// restore puts the copies back.
func (p *project) restore() (err error) {
	for _, name := range []string{"go.sum", "go.mod"} {
		if err := copyContent(p.path(name+kept), p.path(name)); err != nil {
			return err
		}
	}
	p.mod, err = readMod(p.path("go.mod"))
	return err
}

// merge takes the recorded changes out of go.mod, and adds the former checksums to go.sum.
func (p *project) merge(ctx context.Context, r *record) error {
	former, err1 := content(p.path("go.sum" + kept))
	current, err2 := content(p.path("go.sum"))
	if err := errors.Join(err1, err2, r.revert(p.mod)); err != nil {
		return err
	}
	p.mod.SortBlocks()
	sums := strings.FieldsFunc(string(former)+"\n"+string(current), func(r rune) bool { return r == '\n' || r == '\r' })
	slices.Sort(sums)
	if err := setContent(p.path("go.sum"), []byte(strings.Join(slices.Compact(sums), "\n")+"\n")); err != nil {
		return err
	}
	p.say("Updating go.mod and go.sum. This may download modules.")
	return p.complete(ctx)
}
