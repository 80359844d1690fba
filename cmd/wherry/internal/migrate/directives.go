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

// A directive holds the value and comments of one line of go.mod. The zero value stands for a line
// that does not exist.
//
// A directive is identified by its key, which is the line without the value. For example, "require
// k8s.io/api v0.34.0" has the key "require k8s.io/api".
type directive struct {
	// Value is a version. For a replace directive, it is a directory or path@version.
	Value string `json:"value"`
	// Above holds the comments above the line, and Beside the comment at its end, such as "//
	// indirect".
	Above  string `json:"above,omitempty"`
	Beside string `json:"beside,omitempty"`
}

// pinKeys are the keys of the directives that select the version or checkout of Wherry. This
// package calls those directives pins.
var pinKeys = []string{
	"replace " + origin.ControllerRuntime,
	"replace " + origin.Root,
	"replace " + origin.Test,
	"require " + origin.Root,
	"require " + origin.Test,
}

// isPin reports whether key is in pinKeys, ignoring the @version in the key of a replace directive
// that applies to only one version.
func isPin(key string) bool {
	key, _, _ = strings.Cut(key, "@")
	return slices.Contains(pinKeys, key)
}

// eachLine calls visit for each line of mod that a migration can change: the go, toolchain, require
// and replace directives.
func eachLine(mod *modfile.File, visit func(key, value string, line *modfile.Line)) {
	mod.Cleanup() // dropped directives linger as empty entries until this call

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

// directives returns a snapshot of the lines that eachLine visits, by key. It omits the comment
// that Wherry writes above its replace directive, so that Undo does not mistake it for the user's.
func directives(mod *modfile.File) map[string]directive {
	all := map[string]directive{}
	eachLine(mod, func(key, value string, line *modfile.Line) {
		above := origin.WithoutCloneComment(line.Before)
		all[key] = directive{Value: value, Above: joinComments(above), Beside: joinComments(line.Suffix)}
	})
	return all
}

// joinComments returns the comments as one string, one per line. splitComments is its inverse.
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

// setDirective adds or updates the line of mod with the given key, including its comments. If
// d.Value is empty, it removes the line.
func setDirective(mod *modfile.File, key string, d directive) (err error) {
	verb, subject, _ := strings.Cut(key, " ")
	old, remove := splitModule(subject), d.Value == ""

	switch {
	case verb == "go" && remove:
		mod.DropGoStmt()
	case verb == "go":
		err = mod.AddGoStmt(d.Value)
	case verb == "toolchain" && remove:
		mod.DropToolchainStmt()
	case verb == "toolchain":
		err = mod.AddToolchainStmt(d.Value)
	case verb == "require" && remove:
		err = mod.DropRequire(subject)
	case verb == "require":
		err = mod.AddRequire(subject, d.Value)
	case remove: // the only verb left is replace
		err = mod.DropReplace(old.Path, old.Version)
	default:
		replacement := splitModule(d.Value)
		err = mod.AddReplace(old.Path, old.Version, replacement.Path, replacement.Version)
	}

	// The Add methods take no comments, so find the line and set them afterwards.
	eachLine(mod, func(k, _ string, line *modfile.Line) {
		if k == key {
			line.Before, line.Suffix = splitComments(d.Above), splitComments(d.Beside)
		}
	})
	return err
}

// splitModule parses path@version, where the version is optional. A directory is not split, because
// its name may contain an @.
func splitModule(s string) module.Version {
	if modfile.IsDirectoryPath(s) {
		return module.Version{Path: s}
	}
	path, version, _ := strings.Cut(s, "@")
	return module.Version{Path: path, Version: version}
}
