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

// nestedModules returns the modules below the project that require it from its directory. They get
// its requirements, but not its replace lines. Those of its workspace get both, and are left out.
func (p *project) nestedModules() (found []*modfile.File) {
	// A directory or a go.mod that cannot be read was not part of a working build before either.
	_ = fs.WalkDir(os.DirFS(p.dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case d.IsDir() && slices.Contains([]string{".git", "vendor", "node_modules"}, d.Name()):
			return fs.SkipDir
		case d.Name() == "go.mod" && name != "go.mod":
			if mod, err := readMod(p.path(name)); err == nil && requiresDirectory(mod, p.dir) {
				found = append(found, mod)
			}
		}
		return nil
	})

	for _, member := range p.workspace.otherModules() {
		found = slices.DeleteFunc(found, func(mod *modfile.File) bool { return sameFile(mod.Syntax.Name, member.Syntax.Name) })
	}
	return found
}

// requiresDirectory reports whether mod requires a module that it replaces with dir.
func requiresDirectory(mod *modfile.File, dir string) bool {
	return slices.ContainsFunc(mod.Replace, func(r *modfile.Replace) bool {
		target := r.New.Path
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(mod.Syntax.Name), target)
		}
		return origin.Required(mod, r.Old.Path) != "" && sameFile(target, dir)
	})
}

func sameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

// nestedFindings names each nested module that has not followed the project to a Wherry, with the
// command for it.
func (p *project) nestedFindings(to origin.Origin) (found []string) {
	for _, mod := range p.nestedModules() {
		dir := filepath.Dir(mod.Syntax.Name)
		used := origin.UsedBy(mod, dir)

		var problem, command string
		switch {
		case !usesWherry(mod) && origin.Required(mod, origin.ControllerRuntime) != "":
			problem, command = "still uses controller-runtime", "wherry migrate "+tool.Quote(dir)
		case used != origin.Origin{} && !used.Same(to):
			problem, command = "uses Wherry "+used.String(), "wherry pin "+tool.Quote(dir)
			if to.Checkout == "" { // pin would choose the version of the command
				command = "cd " + tool.Quote(dir) + " && wherry upgrade " + to.Version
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

// hasOlderVersions reports whether mod asks for an older Go or library than its dependency does.
// The go command does not build such a module.
func hasOlderVersions(mod, dependency *modfile.File) bool {
	if mod.Go != nil && dependency.Go != nil && version.Compare("go"+mod.Go.Version, "go"+dependency.Go.Version) < 0 {
		return true
	}
	return slices.ContainsFunc(mod.Require, func(r *modfile.Require) bool {
		return semver.Compare(r.Mod.Version, origin.Required(dependency, r.Mod.Path)) < 0
	})
}

// nestedMigrations names the nested modules that stay on Wherry after an undo of the project.
func (p *project) nestedMigrations() (found []string) {
	for _, mod := range p.nestedModules() {
		if name := mod.Syntax.Name; usesWherry(mod) && directives(mod)["replace "+origin.ControllerRuntime].Value != "" {
			dir := tool.Quote(filepath.Dir(name))
			found = append(found, fmt.Sprintf("%s: this module still uses Wherry: run `wherry migrate --undo %s`", name, dir))
		}
	}
	return found
}
