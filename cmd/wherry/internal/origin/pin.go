// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package origin

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
)

// untagged is the placeholder version at which Wherry's modules require each other between
// releases. It does not exist, and is lower than every real version.
const untagged = "v0.0.0-00010101000000-000000000000"

// Pin edits mod, a project's go.mod, so that the project uses o. It requires the modules Root and
// Test, and replaces controller-runtime with Wherry's compat module. "go get" can later select
// another version, unless o is an unpublished checkout.
//
// dir is the absolute path of the project, which need not exist yet. The caller must run "go mod
// tidy" afterwards.
func (o Origin) Pin(mod *modfile.File, dir string) error {
	if err := o.Force(mod, dir); err != nil {
		return err
	}
	return o.Loosen(mod)
}

// Force is like Pin, but if o is a checkout or a commit, its replace directives apply to all
// versions, including a higher one that a library may require. The caller must run "go mod tidy"
// afterwards, and then call Loosen.
func (o Origin) Force(mod *modfile.File, dir string) error {
	var errs []error
	for _, m := range []struct{ path, subdir string }{{ControllerRuntime, "compat"}, {Root, "."}, {Test, "test"}} {
		target, requiredVersion := module.Version{Path: replacementPath(dir, filepath.Join(o.Checkout, m.subdir))}, o.mutualVersion()
		if o.Checkout == "" {
			target = o.module(m.subdir)
			requiredVersion = target.Version
		}
		if m.path != ControllerRuntime {
			errs = append(errs, mod.AddRequire(m.path, requiredVersion))
		}

		// controller-runtime always needs a replace directive. Root and Test need one unless o is a
		// release, because only then do they require each other at a version that exists.
		if target.Path != m.path || !o.IsRelease() {
			errs = append(errs, mod.AddReplace(m.path, "", target.Path, target.Version))
			// When AddReplace reuses a directive, it leaves the old version in the parsed form.
			replacements(mod, m.path)[0].Old.Version = ""
			continue
		}

		for _, r := range replacements(mod, m.path) {
			errs = append(errs, mod.DropReplace(r.Old.Path, r.Old.Version))
		}
	}

	mod.Cleanup()
	o.updateCloneComment(mod)
	return errors.Join(errs...)
}

// Loosen restricts the replace directives that Force wrote for Root and Test to the versions that
// are currently required: by Wherry itself, by mod, and by the other modules of its workspace. The
// directives then stop applying when "go get" changes a requirement.
//
// The directives for an unpublished checkout keep applying to all versions. Otherwise "go get -u"
// would select whatever a third party has published under the placeholder path.
//
// The directive for controller-runtime also keeps applying to all versions. Otherwise a library
// that requires a newer controller-runtime would bring in the real one in place of Wherry.
func (o Origin) Loosen(mod *modfile.File, workspace ...*modfile.File) error {
	defer mod.SortBlocks()
	if o.isUnpublished() {
		return nil
	}

	var errs []error
	for _, r := range slices.Concat(replacements(mod, Root), replacements(mod, Test)) {
		// Set the version first, so that AddReplace rewrites this directive and keeps its comments.
		r.Old.Version = o.mutualVersion()
		errs = append(errs, mod.AddReplace(r.Old.Path, r.Old.Version, r.New.Path, r.New.Version))

		// Add a directive for each other version that is required.
		for _, modFile := range append([]*modfile.File{mod}, workspace...) {
			if version := Required(modFile, r.Old.Path); version != "" && version != r.New.Version {
				errs = append(errs, mod.AddReplace(r.Old.Path, version, r.New.Path, r.New.Version))
			}
		}
	}
	return errors.Join(errs...)
}

// mutualVersion returns the version at which the modules of a checkout or a commit require each
// other.
func (o Origin) mutualVersion() string {
	if o.Checkout == "" {
		return untagged
	}

	// In the checkout of a release tag, the modules require that release. Errors can be ignored
	// here, because the next go command reports a missing or invalid go.mod.
	text, _ := os.ReadFile(filepath.Join(o.Checkout, "compat", "go.mod"))
	mod, err := modfile.ParseLax("go.mod", text, nil)
	if err != nil {
		return untagged
	}
	return cmp.Or(Required(mod, Root), untagged)
}

// Required returns the version of a module that mod requires, or "".
func Required(mod *modfile.File, path string) string {
	for _, r := range mod.Require {
		if r.Mod.Path == path {
			return r.Mod.Version
		}
	}
	return ""
}

// replacements returns the replace directives for a module.
func replacements(mod *modfile.File, path string) []*modfile.Replace {
	return slices.DeleteFunc(slices.Clone(mod.Replace), func(r *modfile.Replace) bool { return r.Old.Path != path })
}

// PinFile applies Pin to the go.mod file in dir, and saves it.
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
	return draft.Overwrite(name, modfile.Format(mod.Syntax))
}

// replacementPath returns the path by which the go.mod in dir refers to the directory target. The
// path is relative, so that both directories can be moved together. It is absolute if dir is
// reached through a symbolic link, because ".." would then lead elsewhere.
func replacementPath(dir, target string) string {
	if resolved, err := filepath.EvalSymlinks(dir); err == nil && strings.HasPrefix(target, resolved+string(filepath.Separator)) {
		dir = resolved // the path to a checkout inside the project has no "..", so links do no harm
	}

	rel, err := filepath.Rel(dir, target)
	if err != nil || hasSymlink(dir) {
		return filepath.ToSlash(target)
	}

	// In go.mod, a relative path must begin with a dot, or it is taken for a module path.
	rel = filepath.ToSlash(rel)
	if modfile.IsDirectoryPath(rel) {
		return rel
	}
	return "./" + rel
}

// hasSymlink reports whether the path dir passes through a symbolic link. If dir does not exist, it
// checks the nearest ancestor that does.
func hasSymlink(dir string) bool {
	resolved, err := filepath.EvalSymlinks(dir)
	if parent := filepath.Dir(dir); err != nil && parent != dir {
		return hasSymlink(parent)
	}
	return resolved != dir
}
