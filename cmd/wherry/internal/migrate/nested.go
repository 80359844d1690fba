// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"go/version"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// nestedModules returns the modules in the project's subdirectories that depend on the project
// through a replace directive pointing at its directory. A migration can break these modules,
// because they inherit the project's requirements but not its replace directives. Members of the
// project's workspace inherit both, so they are omitted.
func (p *project) nestedModules() (modules []*modfile.File) {
	// Errors are ignored, because an unreadable directory or go.mod cannot have been part of a
	// working build.
	_ = fs.WalkDir(os.DirFS(p.dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case d.IsDir() && slices.Contains([]string{".git", "vendor", "node_modules"}, d.Name()):
			return fs.SkipDir
		case d.Name() == "go.mod" && name != "go.mod":
			if mod, err := readMod(p.path(name)); err == nil && requiresDirectory(mod, p.dir) {
				modules = append(modules, mod)
			}
		}
		return nil
	})

	// Syntax.Name is the path from which a go.mod was read.
	for _, member := range p.workspace.otherModules() {
		modules = slices.DeleteFunc(modules, func(mod *modfile.File) bool {
			return tool.SameFile(mod.Syntax.Name, member.Syntax.Name)
		})
	}
	return modules
}

// requiresDirectory reports whether mod requires a module that it replaces with dir.
func requiresDirectory(mod *modfile.File, dir string) bool {
	return slices.ContainsFunc(mod.Replace, func(r *modfile.Replace) bool {
		target := r.New.Path
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(mod.Syntax.Name), target)
		}
		return origin.Required(mod, r.Old.Path) != "" && tool.SameFile(target, dir)
	})
}

// nestedFindings returns a to-do item for each nested module that is out of step with the project,
// now that the project uses the Wherry at target. Each item includes the command that fixes it.
func (p *project) nestedFindings(target origin.Origin) (found []string) {
	for _, mod := range p.nestedModules() {
		dir := filepath.Dir(mod.Syntax.Name)
		current := origin.UsedBy(mod, dir)

		var problem, command string
		switch {
		case !usesWherry(mod) && origin.Required(mod, origin.ControllerRuntime) != "":
			problem, command = "still uses controller-runtime", "wherry migrate "+tool.Quote(dir)
		case current != origin.Origin{} && !current.Same(target):
			problem, command = "uses Wherry "+current.String(), "wherry pin "+tool.Quote(dir)
			if target.Checkout == "" {
				// wherry pin would choose the version of the wherry binary, which may not be
				// target.
				command = "cd " + tool.Quote(dir) + " && wherry upgrade " + target.Version
			}
		case hasOlderVersions(mod, p.mod):
			problem, command = "requires older versions", "go -C "+tool.Quote(dir)+" mod tidy"
		default:
			continue
		}

		found = append(found, fmt.Sprintf("%s: this module imports yours, but %s: run `%s`", mod.Syntax.Name, problem, command))
	}
	return found
}

// hasOlderVersions reports whether mod requires an older version of Go or of any library than
// dependency does. The go command refuses to build such a module.
func hasOlderVersions(mod, dependency *modfile.File) bool {
	if mod.Go != nil && dependency.Go != nil && version.Compare("go"+mod.Go.Version, "go"+dependency.Go.Version) < 0 {
		return true
	}
	return slices.ContainsFunc(mod.Require, func(r *modfile.Require) bool {
		return semver.Compare(r.Mod.Version, origin.Required(dependency, r.Mod.Path)) < 0
	})
}

// nestedMigrations returns a to-do item for each nested module that still uses Wherry after the
// project's migration has been undone.
func (p *project) nestedMigrations() (found []string) {
	for _, mod := range p.nestedModules() {
		if name := mod.Syntax.Name; usesWherry(mod) && directives(mod)["replace "+origin.ControllerRuntime].Value != "" {
			dir := tool.Quote(filepath.Dir(name))
			found = append(found, fmt.Sprintf("%s: this module still uses Wherry: run `wherry migrate --undo %s`", name, dir))
		}
	}
	return found
}
