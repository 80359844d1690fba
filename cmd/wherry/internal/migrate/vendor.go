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

	"golang.org/x/mod/sumdb/dirhash"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// vendor returns the folder that the go command takes vendored modules from, and its subcommand that writes them.
func (p *project) vendor() (folder, command string) {
	if p.workspace != nil {
		return filepath.Join(filepath.Dir(p.workspace.name), "vendor"), "work"
	}
	return p.path("vendor"), "mod"
}

// vendoring returns the project as its vendor folder sees it, or nil if it has none. A module in a workspace can have a folder of
// its own, for builds outside.
func (p *project) vendoring() *project {
	for _, view := range []*project{p, {dir: p.dir, out: p.out}} {
		folder, _ := view.vendor()
		list, err := os.ReadFile(filepath.Join(folder, "modules.txt"))
		if err == nil && bytes.HasPrefix(list, []byte("## workspace")) == (view.workspace != nil) {
			return view
		}
	}
	return nil
}

// withVendor runs change, and then updates the vendor folder, unless that has edits.
func (p *project) withVendor(ctx context.Context, change func() error) error {
	v := p.vendoring()
	generated := v != nil && v.vendorIsGenerated(ctx)
	if err := change(); err != nil || v == nil || v.vendorFits(ctx) {
		return err
	}
	if generated {
		return v.replaceVendor(ctx, false)
	}
	folder, command := v.vendor()
	p.todo = append(p.todo, fmt.Sprintf("%s: it is not what `go %s vendor` writes, and was left alone. Builds from it fail: save your edits in it, then run that", folder, command))
	return nil
}

// withFreshVendor runs change, and then updates the vendor folder in any case. One that may have edits is kept beside it.
func (p *project) withFreshVendor(ctx context.Context, to origin.Origin, change func() error) error {
	v := p.vendoring()
	generated := v != nil && v.vendorIsGenerated(ctx)
	if err := change(); err != nil || v == nil {
		return err
	}
	if to.Checkout == "" && v.vendorFits(ctx) { // the code of a checkout changes without a trace in go.mod
		return nil
	}
	return v.replaceVendor(ctx, !generated)
}

// vendorIsGenerated reports whether the go command is known to write the same vendor folder again.
func (p *project) vendorIsGenerated(ctx context.Context) bool {
	folder, command := p.vendor()
	p.say("Checking %s for edits.", folder)
	fresh, err := os.MkdirTemp("", "wherry-vendor-")
	if err != nil {
		return false
	}
	defer func() { _ = os.RemoveAll(fresh) }() // what is left only takes room
	if p.goInWorkspace(ctx, command, "vendor", "-o", fresh) != nil {
		return false
	}
	has, err1 := dirhash.HashDir(folder, "", dirhash.Hash1)
	want, err2 := dirhash.HashDir(fresh, "", dirhash.Hash1)
	return err1 == nil && err2 == nil && has == want
}

// vendorFits reports whether the vendor folder has the modules of go.mod.
func (p *project) vendorFits(ctx context.Context) bool {
	return p.goInWorkspace(ctx, "list", "-mod=vendor", "-buildvcs=false", "-e", ".") == nil
}

// replaceVendor writes the vendor folder again. If it fails, the old one is in place.
func (p *project) replaceVendor(ctx context.Context, keepOld bool) error {
	folder, command := p.vendor()
	p.say("Running go %s vendor.", command)
	aside, err := os.MkdirTemp(filepath.Dir(folder), "_vendor-") // the go command ignores such a name
	if err != nil {
		return err
	}
	fresh, old := filepath.Join(aside, "new"), filepath.Join(aside, "vendor")
	if err = p.goInWorkspace(ctx, command, "vendor", "-o", fresh); err == nil {
		err = os.Rename(folder, old)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(aside))
	}
	if err := os.Rename(fresh, folder); err != nil {
		return errors.Join(err, os.Rename(old, folder))
	}
	if keepOld {
		p.say("The former vendor folder may have edits of yours. It is kept as %s.", old)
	} else if err := os.RemoveAll(aside); err != nil {
		p.say("Please remove %s: %v", aside, err)
	}
	return nil
}
