// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"bytes"
	"go/ast"
	"go/build"
	"go/token"
	"io"
	"regexp"
	"slices"
	"strings"
)

var (
	constraintLine = regexp.MustCompile(`(?m)^//go:build (.+)`)
	tagName        = regexp.MustCompile(`[\w.]+`)
)

// isExcluded reports whether a Go file is compiled only with a build tag, or for another platform.
func isExcluded(baseName string, text []byte) bool {
	if strings.HasPrefix(baseName, "_") || strings.HasPrefix(baseName, ".") {
		return false // no build has this file
	}
	return !isBuiltWith(nil, baseName, text)
}

// isBuiltWith reports whether a build for this platform with the given tags includes a Go file. It
// does if the file's constraint is invalid, since the compiler then reports that.
func isBuiltWith(tags []string, baseName string, text []byte) bool {
	context := build.Default
	context.BuildTags = tags
	context.OpenFile = func(string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil }
	matches, err := context.MatchFile(".", baseName)
	return matches || err != nil
}

// addBuildTags records each tag that is enough to bring an excluded file into the build.
func (in *Inspection) addBuildTags(baseName string, text []byte) {
	line := constraintLine.FindSubmatch(text)
	if line == nil {
		return
	}

	for _, tag := range tagName.FindAllString(string(line[1]), -1) {
		if isUsersTag(tag) && isBuiltWith([]string{tag}, baseName, text) && !slices.Contains(in.BuildTags, tag) {
			in.BuildTags = append(in.BuildTags, tag)
		}
	}
}

// hasOnlyImports reports whether a file declares nothing. Such a file keeps tools in go.mod by importing
// their main packages, and has a tag, such as generate, because it cannot be compiled.
func hasOnlyImports(file *ast.File) bool {
	return !slices.ContainsFunc(file.Decls, func(decl ast.Decl) bool {
		general, isGeneral := decl.(*ast.GenDecl)
		return !isGeneral || general.Tok != token.IMPORT
	})
}

// isUsersTag reports whether people pass tag to the go command, as they do with e2e.
func isUsersTag(tag string) bool {
	isNeverBuilt := tag == "ignore" || tag == "tools"
	isToolchain := strings.HasPrefix(tag, "go1.") || slices.Contains([]string{"cgo", "gccgo", "race", "unix"}, tag)

	// Package build knows the platforms, and applies them to the end of a file's name.
	isOtherPlatform := !isBuiltWith(nil, "x_"+tag+".go", []byte("package x"))
	return !isNeverBuilt && !isToolchain && !isOtherPlatform
}
