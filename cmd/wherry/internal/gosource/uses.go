// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package gosource

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
)

// A Use is an occurrence of an identifier that is declared in another file of the same package.
type Use struct {
	Name       string
	File       string
	Line       int
	DeclaredIn string // the name of the declaring file
	// TopLevel is true for a package-level name, and false for a field or a method.
	TopLevel bool

	offset int // where the identifier begins in File
}

func (u Use) String() string { return fmt.Sprintf("%s:%d: %s", u.File, u.Line, u.Name) }

// Uses finds the places where one of the files uses a name that another of them declares. Commands
// need this to tell whether a file can be moved, copied or removed on its own. The files must
// belong to one directory, and the order of the result is unspecified.
func Uses(files []*File) (uses []Use) {
	// Reparse the files, because the type checker needs them in one FileSet. Parsing cannot fail.
	positions := token.NewFileSet()
	byPackage := map[string][]*ast.File{} // a directory may also have an external test package
	for _, f := range files {
		syntax, _ := parser.ParseFile(positions, f.Name, f.text, parser.SkipObjectResolution)
		byPackage[f.Package()] = append(byPackage[f.Package()], syntax)
	}

	for _, syntax := range byPackage {
		info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
		scope := resolve(positions, info, syntax...)
		for ident, object := range info.Uses {
			position, declaredIn := positions.PositionFor(ident.Pos(), false), positions.PositionFor(object.Pos(), false).Filename
			// Predeclared identifiers, such as len, have no declaring file.
			if declaredIn != "" && declaredIn != position.Filename {
				uses = append(uses, Use{
					ident.Name, position.Filename, position.Line, declaredIn, object.Parent() == scope, position.Offset,
				})
			}
		}
	}
	return uses
}
