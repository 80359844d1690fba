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

// A vendorFolder is the vendor directory of a module or of a workspace.
type vendorFolder struct {
	// owner is the project in which go commands for this directory run. Its workspace is set only
	// if the directory belongs to the workspace.
	owner   *project
	path    string
	command string // "mod" for go mod vendor, or "work" for go work vendor
}

// findVendor returns the vendor directory of p's workspace, falling back to p's own, or nil if
// neither exists. A workspace module can have its own directory for builds outside the workspace.
func findVendor(p *project) *vendorFolder {
	candidates := []*vendorFolder{{&project{dir: p.dir, out: p.out}, p.path("vendor"), "mod"}}
	if p.workspace != nil {
		candidates = slices.Insert(candidates, 0, &vendorFolder{p, filepath.Join(filepath.Dir(p.workspace.name), "vendor"), "work"})
	}

	for _, v := range candidates {
		// Both candidates may have the same path. The header of modules.txt tells whether go work
		// vendor wrote the directory.
		manifest, err := os.ReadFile(filepath.Join(v.path, "modules.txt"))
		if err == nil && bytes.HasPrefix(manifest, []byte("## workspace")) == (v.owner.workspace != nil) {
			return v
		}
	}
	return nil
}

// withVendor calls change, which edits go.mod, and then regenerates the vendor directory if the two
// no longer match. Regenerating would destroy any manual edits to vendored code, so if the
// directory may contain some, withVendor leaves it alone and adds an item to the to-do list
// instead.
func withVendor(ctx context.Context, p *project, change func() error) error {
	v := findVendor(p)
	if v == nil {
		return change()
	}

	// Edits can be detected only before change, while the directory still matches go.mod.
	isGenerated, compareErr := v.equalsFresh(ctx)
	if err := change(); err != nil || v.matchesGoMod(ctx) {
		return err
	}

	switch {
	case compareErr != nil:
		p.todo = append(p.todo, fmt.Sprintf("%s: this directory could not be checked for edits, and was left alone. "+
			"Builds that use it will fail: save any edits, then run `go %s vendor`. The check failed with: %v", v.path, v.command, compareErr))
	case isGenerated:
		return v.replace(ctx, false)
	default:
		p.todo = append(p.todo, fmt.Sprintf("%s: this directory differs from what `go %s vendor` writes, and was left alone. "+
			"Builds that use it will fail: save your edits, then run that command", v.path, v.command))
	}
	return nil
}

// withFreshVendor is like withVendor, but regenerates the vendor directory even if it may contain
// manual edits. In that case the old directory is kept as a backup. target is the version or
// checkout of Wherry that change switches to.
func withFreshVendor(ctx context.Context, p *project, target origin.Origin, change func() error) error {
	v := findVendor(p)
	isGenerated := v != nil && v.isGenerated(ctx)
	if err := change(); err != nil || v == nil {
		return err
	}

	// Always re-vendor a local checkout, because its code can change without any change to go.mod.
	if target.Checkout == "" && v.matchesGoMod(ctx) {
		return nil
	}
	return v.replace(ctx, !isGenerated)
}

// isGenerated reports whether the directory is exactly what the go command generates, and so has no
// manual edits. If that cannot be determined, it prints the reason and returns false.
func (v *vendorFolder) isGenerated(ctx context.Context) bool {
	isEqual, err := v.equalsFresh(ctx)
	if err != nil {
		v.owner.say("It could not be checked for edits: %v", err)
	}
	return isEqual
}

// equalsFresh reports whether the directory is identical to a freshly generated one.
func (v *vendorFolder) equalsFresh(ctx context.Context) (bool, error) {
	v.owner.say("Checking %s for edits.", v.path)
	newDir, err := os.MkdirTemp("", "wherry-vendor-")
	if err != nil {
		return false, err
	}
	defer func() { _ = os.RemoveAll(newDir) }() // a leftover temporary directory is harmless

	if err := v.owner.goInWorkspace(ctx, v.command, "vendor", "-o", newDir); err != nil {
		return false, err
	}

	got, gotErr := dirhash.HashDir(v.path, "", dirhash.Hash1)
	want, wantErr := dirhash.HashDir(newDir, "", dirhash.Hash1)
	if err := errors.Join(gotErr, wantErr); err != nil {
		return false, err
	}
	return got == want, nil
}

// matchesGoMod reports whether the go command accepts the directory as consistent with go.mod.
func (v *vendorFolder) matchesGoMod(ctx context.Context) bool {
	return v.owner.goInWorkspace(ctx, "list", "-mod=vendor", "-buildvcs=false", "-e", ".") == nil
}

// replace regenerates the vendor directory. If it fails, the old directory stays in place. With
// keepOld, the old directory is moved to a backup rather than deleted.
func (v *vendorFolder) replace(ctx context.Context, keepOld bool) error {
	v.owner.say("Running go %s vendor.", v.command)

	// Work next to the vendor directory, so that renames can swap the two. The go command ignores
	// directories whose names begin with an underscore.
	tempDir, err := os.MkdirTemp(filepath.Dir(v.path), "_vendor-")
	if err != nil {
		return err
	}

	newDir, oldDir := filepath.Join(tempDir, "new"), filepath.Join(tempDir, "vendor")
	if err = v.owner.goInWorkspace(ctx, v.command, "vendor", "-o", newDir); err == nil {
		err = os.Rename(v.path, oldDir)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(tempDir))
	}
	if err := os.Rename(newDir, v.path); err != nil {
		return errors.Join(err, os.Rename(oldDir, v.path))
	}

	if keepOld {
		v.owner.say("The previous vendor directory may contain your edits. It is kept as %s.", oldDir)
	} else if err := os.RemoveAll(tempDir); err != nil {
		v.owner.say("Please remove %s: %v", tempDir, err)
	}
	return nil
}
