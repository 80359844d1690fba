// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/sumdb/dirhash"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// A vendorFolder is where the go command takes vendored modules from.
type vendorFolder struct {
	owner   *project // as the folder sees it: without a workspace, unless the folder is that of the workspace
	path    string
	command string // the subcommand of go that writes it
}

// findVendor returns the vendor folder of a project, or nil. A module in a workspace can have a folder of its own, for builds outside.
func findVendor(p *project) *vendorFolder {
	candidates := []*vendorFolder{{&project{dir: p.dir, out: p.out}, p.path("vendor"), "mod"}}
	if p.workspace != nil {
		candidates = slices.Insert(candidates, 0, &vendorFolder{p, filepath.Join(filepath.Dir(p.workspace.name), "vendor"), "work"})
	}
	for _, v := range candidates {
		list, err := os.ReadFile(filepath.Join(v.path, "modules.txt"))
		if err == nil && bytes.HasPrefix(list, []byte("## workspace")) == (v.owner.workspace != nil) {
			return v
		}
	}
	return nil
}

// withVendor runs change, and then updates the vendor folder, unless that has edits.
func withVendor(ctx context.Context, p *project, change func() error) error {
	v := findVendor(p)
	generated := v != nil && v.isGenerated(ctx)
	if err := change(); err != nil || v == nil || v.fits(ctx) {
		return err
	}
	if generated {
		return v.replace(ctx, false)
	}
	p.todo = append(p.todo, fmt.Sprintf("%s: it is not what `go %s vendor` writes, and was left alone. Builds from it fail: save your edits in it, then run that", v.path, v.command))
	return nil
}

// withFreshVendor runs change, and then updates the vendor folder in any case. One that may have edits is kept beside it.
func withFreshVendor(ctx context.Context, p *project, to origin.Origin, change func() error) error {
	v := findVendor(p)
	generated := v != nil && v.isGenerated(ctx)
	if err := change(); err != nil || v == nil {
		return err
	}
	if to.Checkout == "" && v.fits(ctx) { // the code of a checkout changes without a trace in go.mod
		return nil
	}
	return v.replace(ctx, !generated)
}

// isGenerated reports whether the go command is known to write the same vendor folder again.
func (v *vendorFolder) isGenerated(ctx context.Context) bool {
	v.owner.say("Checking %s for edits.", v.path)
	fresh, err := os.MkdirTemp("", "wherry-vendor-")
	if err != nil {
		return false
	}
	defer func() { _ = os.RemoveAll(fresh) }() // what is left only takes room
	if v.owner.goInWorkspace(ctx, v.command, "vendor", "-o", fresh) != nil {
		return false
	}
	has, err1 := dirhash.HashDir(v.path, "", dirhash.Hash1)
	want, err2 := dirhash.HashDir(fresh, "", dirhash.Hash1)
	return err1 == nil && err2 == nil && has == want
}

// fits reports whether the vendor folder has the modules of go.mod.
func (v *vendorFolder) fits(ctx context.Context) bool {
	return v.owner.goInWorkspace(ctx, "list", "-mod=vendor", "-buildvcs=false", "-e", ".") == nil
}

// replace writes the vendor folder again. If it fails, the old one is in place.
func (v *vendorFolder) replace(ctx context.Context, keepOld bool) error {
	v.owner.say("Running go %s vendor.", v.command)
	aside, err := os.MkdirTemp(filepath.Dir(v.path), "_vendor-") // the go command ignores such a name
	if err != nil {
		return err
	}
	fresh, old := filepath.Join(aside, "new"), filepath.Join(aside, "vendor")
	if err = v.owner.goInWorkspace(ctx, v.command, "vendor", "-o", fresh); err == nil {
		err = os.Rename(v.path, old)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(aside))
	}
	if err := os.Rename(fresh, v.path); err != nil {
		return errors.Join(err, os.Rename(old, v.path))
	}
	if keepOld {
		v.owner.say("The former vendor folder may have edits of yours. It is kept as %s.", old)
	} else if err := os.RemoveAll(aside); err != nil {
		v.owner.say("Please remove %s: %v", aside, err)
	}
	return nil
}
