// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

// A replacement is a replace directive of a go.mod.
type replacement struct {
	Old, New struct{ Path, Version string }
}

// directoryReplacements returns the replacements of the go.mod in moduleDir that name a directory.
// A vendored module counts as having none, because Go reads no replaced directory for it, and rejects
// a go.mod that differs from vendor/modules.txt.
func directoryReplacements(ctx context.Context, moduleDir string) ([]replacement, error) {
	if exists(filepath.Join(moduleDir, "vendor", "modules.txt")) {
		return nil, nil
	}

	text, err := process.Output(ctx, moduleDir, "go", "mod", "edit", "-json", "go.mod")
	if err != nil {
		return nil, err
	}
	var goMod struct{ Replace []replacement }
	if err := json.Unmarshal(text, &goMod); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(goMod.Replace, func(r replacement) bool { return r.New.Version != "" }), nil
}

// redirectReplacements edits the go.mod in moduleDir, which is part of the copy. Afterwards, a
// replacement inside the repository has a relative path into the copy, and any other has the
// absolute path of the directory that it named before.
func redirectReplacements(ctx context.Context, moduleDir, repository, prefix string) error {
	if info, err := os.Lstat(filepath.Join(moduleDir, "go.mod")); err != nil || !info.Mode().IsRegular() {
		return fmt.Errorf("it has no file %sgo.mod: choose a release that has the project in the same directory", prefix)
	}
	replacements, err := directoryReplacements(ctx, moduleDir)
	if err != nil {
		return err
	}

	original := filepath.Join(repository, prefix)
	for _, replace := range replacements {
		target := replace.New.Path
		if !filepath.IsAbs(target) {
			target = filepath.Join(original, target)
		}
		if resolved, err := filepath.EvalSymlinks(target); err == nil {
			target = resolved // as git has done for repository
		}
		if inside, err := filepath.Rel(repository, target); err == nil && filepath.IsLocal(inside) {
			relative, _ := filepath.Rel(original, target) // both are in the repository
			target = "./" + filepath.ToSlash(relative)
		}

		old := strings.TrimSuffix(replace.Old.Path+"@"+replace.Old.Version, "@")
		if _, err := process.Output(ctx, moduleDir, "go", "mod", "edit", "-replace="+old+"="+target, "go.mod"); err != nil {
			return err
		}
	}
	return nil
}

// updateRequirements raises the versions of Go and of the libraries in the copy's go.mod to those that
// the directories outside the repository require today. Otherwise, the go command would refuse to
// build the release after, say, a clone of Wherry has moved to a newer library.
func updateRequirements(ctx context.Context, moduleDir string) error {
	replacements, err := directoryReplacements(ctx, moduleDir)
	if err != nil {
		return err
	}
	isOutside := func(r replacement) bool { return filepath.IsAbs(r.New.Path) }
	if !slices.ContainsFunc(replacements, isOutside) {
		return nil
	}

	// In a workspace, the go command selects the higher versions by itself, and rejects -mod=mod.
	output, err := process.Output(ctx, moduleDir, "go", "env", "GOWORK")
	if err != nil {
		return err
	}
	if workFile := strings.TrimSpace(string(output)); workFile != "" && workFile != "off" {
		return nil
	}

	if !isOutdated(ctx, moduleDir) {
		return nil
	}

	// With -mod=mod, the go command would also ask a proxy for any package that the clone has dropped,
	// and take a stranger's module of that name. So only go mod download, which ignores imports, may
	// use the network. A missing package is left for the build to report.
	if _, err := process.Output(ctx, moduleDir, "go", "mod", "download"); err != nil {
		return err
	}
	_, err = process.OutputOffline(ctx, moduleDir, "go", "list", "-mod=mod", "-buildvcs=false", "-e", "./...")
	return err
}

// isOutdated reports whether the go command rejects the go.mod in moduleDir, or can't find an imported
// package with it. Other errors of a package don't count, because the operator may not need it.
func isOutdated(ctx context.Context, moduleDir string) bool {
	const ifMissing = "{{if not .Name}}{{.ImportPath}}{{end}}"
	missing, err := process.Output(ctx, moduleDir,
		"go", "list", "-mod=readonly", "-buildvcs=false", "-e", "-deps", "-f", ifMissing, "./...")
	return err != nil || len(missing) > 0
}
