// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"go/version"
	"os"
	"path/filepath"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// A workspace is the Go workspace that a project belongs to. A nil *workspace stands for no
// workspace: its methods do nothing and return zero values.
type workspace struct {
	name   string // the path of go.work
	file   *modfile.WorkFile
	others []*modfile.File // the go.mod files of all modules except the project
}

// findWorkspace returns the workspace that uses the module in dir, or nil. Unlike
// [tool.FindWorkspace], it also returns one that the go command rejects, as it does while the
// modules are moved one by one.
func findWorkspace(ctx context.Context, dir string) (*workspace, error) {
	name, err := tool.WorkspaceFile(ctx, dir)
	if name == "" {
		return nil, err
	}

	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	w := &workspace{name: name}
	if w.file, err = modfile.ParseWork(name, text, nil); err != nil {
		return nil, err
	}

	var result *workspace // stays nil unless go.work lists the project
	for _, use := range w.file.Use {
		moduleDir := use.Path
		if !filepath.IsAbs(moduleDir) {
			moduleDir = filepath.Join(filepath.Dir(name), moduleDir)
		}

		// Skip a module whose go.mod is unreadable. The error surfaces when the project is compiled.
		if tool.SameFile(moduleDir, dir) {
			result = w
		} else if mod, err := readMod(filepath.Join(moduleDir, "go.mod")); err == nil {
			w.others = append(w.others, mod)
		}
	}
	return result, nil
}

// checkReplacements returns an error if go.work or another module replaces controller-runtime with
// something other than Wherry. That directive would override the project's, or conflict with it.
func (w *workspace) checkReplacements() error {
	if w == nil {
		return nil
	}

	// Wrap go.work in a modfile.File, so that one loop can check both kinds of file.
	files := []*modfile.File{{Replace: w.file.Replace, Syntax: w.file.Syntax}}
	for _, f := range append(files, w.others...) {
		for _, r := range f.Replace {
			if r.Old.Path == origin.ControllerRuntime && !usesWherry(f) {
				return fmt.Errorf("%s:%d replaces controller-runtime for the whole workspace: remove that line first", f.Syntax.Name, r.Syntax.Start.Line)
			}
		}
	}
	return nil
}

// findings returns to-do items for the rest of the workspace after the project has been migrated.
// stagingVersion is the version of the k8s.io modules that Wherry requires.
func (w *workspace) findings(stagingVersion string) []string {
	if w == nil {
		return nil
	}

	found := replacementFindings(w.name, w.file.Replace, stagingVersion)
	for _, mod := range w.others {
		dir := tool.Quote(filepath.Dir(mod.Syntax.Name))
		if origin.Required(mod, origin.ControllerRuntime) != "" && !usesWherry(mod) {
			found = append(found, fmt.Sprintf("%s: this module uses Wherry too, but only through go.work: run `wherry migrate %s`",
				mod.Syntax.Name, dir))
			continue
		}

		found = append(found, replacementFindings(mod.Syntax.Name, mod.Replace, stagingVersion)...)

		goGetArgs := ""
		for _, m := range neededUpgrades(mod, stagingVersion) {
			goGetArgs += " " + m.String()
		}
		if goGetArgs != "" {
			found = append(found, fmt.Sprintf("%s: all modules in go.work must use the same Kubernetes version: run `go -C %s get%s`",
				mod.Syntax.Name, dir, goGetArgs))
		}
	}
	return found
}

// stillMigrated returns a to-do item for each other module that replaces controller-runtime with
// Wherry. Such a directive applies to the whole workspace, so it keeps the project on Wherry even
// after an undo.
func (w *workspace) stillMigrated() (found []string) {
	if w == nil {
		return nil
	}

	for _, mod := range w.others {
		if name := mod.Syntax.Name; usesWherry(mod) && directives(mod)["replace "+origin.ControllerRuntime].Value != "" {
			found = append(found, fmt.Sprintf("%s: this file keeps the whole workspace on Wherry: run `wherry migrate --undo %s`",
				name, tool.Quote(filepath.Dir(name))))
		}
	}
	return found
}

// overrides returns a to-do item for each replace or use directive in go.work that overrides the
// version of Wherry in the project's go.mod.
func (w *workspace) overrides() (found []string) {
	if w == nil {
		return nil
	}

	for _, r := range w.file.Replace {
		if isPin("replace " + r.Old.Path) {
			found = append(found, fmt.Sprintf("%s:%d: this line makes the workspace use %s, regardless of go.mod: remove it",
				w.name, r.Syntax.Start.Line, r.New))
		}
	}

	for _, mod := range w.others {
		if isWherry(mod) {
			found = append(found, fmt.Sprintf("%s: the workspace uses %s, regardless of go.mod: remove its use directive",
				w.name, filepath.Dir(mod.Syntax.Name)))
		}
	}
	return found
}

// isWherry reports whether mod is the go.mod of one of Wherry's own modules that projects depend
// on.
func isWherry(mod *modfile.File) bool {
	return mod.Module != nil && isPin("replace "+mod.Module.Mod.Path)
}

func (w *workspace) otherModules() []*modfile.File {
	if w == nil {
		return nil
	}
	return w.others
}

func (w *workspace) goVersion() string {
	if w == nil || w.file.Go == nil {
		return ""
	}
	return w.file.Go.Version
}

// setGo sets the Go version in go.work to minVersion, or to the highest version that any module
// declares if that is higher. The go command rejects a go.work that is older than one of its
// modules.
func (w *workspace) setGo(minVersion string, projectMod *modfile.File) error {
	if w == nil {
		return nil
	}

	for _, mod := range append([]*modfile.File{projectMod}, w.others...) {
		if mod.Go != nil && version.Compare("go"+mod.Go.Version, "go"+minVersion) > 0 {
			minVersion = mod.Go.Version
		}
	}
	if minVersion == w.goVersion() || minVersion == "" {
		return nil
	}

	if err := w.file.AddGoStmt(minVersion); err != nil {
		return err
	}
	return draft.Overwrite(w.name, modfile.Format(w.file.Syntax))
}
