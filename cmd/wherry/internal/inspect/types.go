// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"go/ast"
	"path"
	"slices"
	"strconv"
	"strings"
)

// A Type is a top-level type declaration in one of the project's files.
type Type struct {
	Place       string
	IsGenerated bool // its file has the comment "Code generated … DO NOT EDIT."

	dir, packageName, name string
}

func (f *sourceFile) addTypes(dir string, file *ast.File) {
	isGenerated := ast.IsGenerated(file)
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok {
			continue
		}

		for _, spec := range group.Specs {
			if spec, ok := spec.(*ast.TypeSpec); ok {
				f.types = append(f.types, Type{
					Place: f.place(spec), IsGenerated: isGenerated,
					dir: dir, packageName: file.Name.Name, name: spec.Name.Name,
				})
			}
		}
	}
}

// FindType returns the type that a compiler error in file refers to as qualifier.name. It reports
// false if the project does not declare the type, or if the name is ambiguous.
//
// The compiler's qualifier is empty for the file's own package. For any other package, it is the
// package name, or the quoted import path if the name is ambiguous.
func (in *Inspection) FindType(modulePath, file, qualifier, name string) (Type, bool) {
	var candidates []Type
	for _, t := range in.types {
		if t.name != name {
			continue
		}

		inOwnPackage := qualifier == "" && t.dir == path.Dir(file)
		if inOwnPackage || qualifier == t.packageName || qualifier == strconv.Quote(path.Join(modulePath, t.dir)) {
			candidates = append(candidates, t)
		}
	}

	// Package names such as mocks are often reused, so keep only the packages that file imports.
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(candidates, func(t Type) bool { return !in.imports(file, path.Join(modulePath, t.dir)) })
	}
	if len(candidates) != 1 {
		return Type{}, false
	}
	return candidates[0], true
}

// imports reports whether file imports the package.
func (in *Inspection) imports(file, importPath string) bool {
	return slices.ContainsFunc(in.Imports[importPath], func(place string) bool { return strings.HasPrefix(place, file+":") })
}
