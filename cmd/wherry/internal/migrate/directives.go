// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// directive is what a line of go.mod says. The zero value is a line that is not there.
type directive struct {
	// Value is a version, or for replace a folder or path@version.
	Value string `json:"value"`
	// Above and Beside are its comments, such as "// indirect".
	Above  string `json:"above,omitempty"`
	Beside string `json:"beside,omitempty"`
}

// pins are the keys of the directives that say which Wherry is used.
var pins = []string{"replace " + origin.ControllerRuntime, "replace " + origin.Root, "replace " + origin.Test, "require " + origin.Root, "require " + origin.Test}

// isPin reports whether key is one of pins, or such a replace line for one version.
func isPin(key string) bool {
	key, _, _ = strings.Cut(key, "@")
	return slices.Contains(pins, key)
}

// eachLine visits the lines that a migration can change. A key is a line without its value, such as "require k8s.io/api".
func eachLine(mod *modfile.File, visit func(key, value string, line *modfile.Line)) {
	mod.Cleanup()
	if mod.Go != nil {
		visit("go", mod.Go.Version, mod.Go.Syntax)
	}
	if mod.Toolchain != nil {
		visit("toolchain", mod.Toolchain.Name, mod.Toolchain.Syntax)
	}
	for _, r := range mod.Require {
		visit("require "+r.Mod.Path, r.Mod.Version, r.Syntax)
	}
	for _, r := range mod.Replace {
		visit("replace "+r.Old.String(), r.New.String(), r.Syntax)
	}
}

func directives(mod *modfile.File) map[string]directive {
	all := map[string]directive{}
	eachLine(mod, func(key, value string, line *modfile.Line) {
		all[key] = directive{Value: value, Above: joinComments(line.Before), Beside: joinComments(line.Suffix)}
	})
	return all
}

func joinComments(comments []modfile.Comment) (text string) {
	for _, c := range comments {
		text += c.Token + "\n"
	}
	return strings.TrimSpace(text)
}

func splitComments(text string) (comments []modfile.Comment) {
	for line := range strings.Lines(text) {
		comments = append(comments, modfile.Comment{Token: strings.TrimSpace(line)})
	}
	return comments
}

// set adds, changes or removes a line.
func set(mod *modfile.File, key string, to directive) (err error) {
	verb, subject, _ := strings.Cut(key, " ")
	old, remove := splitModule(subject), to.Value == ""
	switch {
	case verb == "go" && remove:
		mod.DropGoStmt()
	case verb == "go":
		err = mod.AddGoStmt(to.Value)
	case verb == "toolchain" && remove:
		mod.DropToolchainStmt()
	case verb == "toolchain":
		err = mod.AddToolchainStmt(to.Value)
	case verb == "require" && remove:
		err = mod.DropRequire(subject)
	case verb == "require":
		err = mod.AddRequire(subject, to.Value)
	case remove:
		err = mod.DropReplace(old.Path, old.Version)
	default:
		by := splitModule(to.Value)
		err = mod.AddReplace(old.Path, old.Version, by.Path, by.Version)
	}
	eachLine(mod, func(k, _ string, line *modfile.Line) {
		if k == key {
			line.Before, line.Suffix = splitComments(to.Above), splitComments(to.Beside)
		}
	})
	return err
}

func splitModule(s string) module.Version {
	if modfile.IsDirectoryPath(s) {
		return module.Version{Path: s}
	}
	path, version, _ := strings.Cut(s, "@")
	return module.Version{Path: path, Version: version}
}
