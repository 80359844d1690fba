// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package origin

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
)

// unreleased is required of a module that a checkout replaces.
const unreleased = "v0.1.0"

// Pin makes mod, the go.mod of a project in the absolute folder dir, use this Wherry instead of any other: it requires the modules
// Root and Test, and replaces controller-runtime with compat. dir need not exist. Run go mod tidy afterwards.
func (o Origin) Pin(mod *modfile.File, dir string) error {
	var errs []error
	for _, m := range []struct{ path, folder string }{{ControllerRuntime, "compat"}, {Root, "."}, {Test, "test"}} {
		to, required := module.Version{Path: seenFrom(dir, filepath.Join(o.Checkout, m.folder))}, unreleased
		if o.Checkout == "" {
			to = o.module(m.folder)
			required = to.Version
		}
		if m.path != ControllerRuntime {
			errs = append(errs, mod.AddRequire(m.path, required))
		}
		// Only in a release do the modules require each other at the right version. Elsewhere replace lines hold them together.
		if to.Path != m.path || module.IsPseudoVersion(to.Version) {
			errs = append(errs, mod.AddReplace(m.path, "", to.Path, to.Version))
			continue
		}
		for _, r := range slices.Clone(mod.Replace) {
			if r.Old.Path == m.path {
				errs = append(errs, mod.DropReplace(r.Old.Path, r.Old.Version))
			}
		}
	}
	mod.Cleanup()
	return errors.Join(errs...)
}

// PinFile is Pin for the file go.mod in dir.
func (o Origin) PinFile(dir string) error {
	name := filepath.Join(dir, "go.mod")
	text, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	mod, err := modfile.Parse(name, text, nil)
	if err != nil {
		return err
	}
	if err := o.Pin(mod, dir); err != nil {
		return err
	}
	return os.WriteFile(name, modfile.Format(mod.Syntax), 0o644)
}

// seenFrom returns how go.mod in dir names another folder: relative, so that both can move together, or absolute if dir is reached
// by a symbolic link, where ".." leads elsewhere.
func seenFrom(dir, other string) string {
	rel, err := filepath.Rel(dir, other)
	if err != nil || linked(dir) {
		return filepath.ToSlash(other)
	}
	if rel = filepath.ToSlash(rel); modfile.IsDirectoryPath(rel) {
		return rel
	}
	return "./" + rel
}

// linked reports whether the part of dir that exists has a symbolic link.
func linked(dir string) bool {
	resolved, err := filepath.EvalSymlinks(dir)
	if parent := filepath.Dir(dir); err != nil && parent != dir {
		return linked(parent)
	}
	return resolved != dir
}
