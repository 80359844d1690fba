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

// A Use is a place where one file names what another file of its package declares.
type Use struct {
	Name       string
	File       string
	Line       int
	DeclaredIn string
	// TopLevel is false for a field and for a method.
	TopLevel bool

	offset int
}

func (u Use) String() string { return fmt.Sprintf("%s:%d: %s", u.File, u.Line, u.Name) }

// Uses returns the uses between the files of one folder, in no order.
func Uses(files []*File) (uses []Use) {
	positions := token.NewFileSet()
	byPackage := map[string][]*ast.File{} // a folder may have a test package too
	for _, f := range files {
		syntax, _ := parser.ParseFile(positions, f.Name, f.text, parser.SkipObjectResolution) // it was parsed before
		byPackage[f.Package()] = append(byPackage[f.Package()], syntax)
	}
	for _, syntax := range byPackage {
		info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
		scope := resolve(positions, info, syntax...)
		for ident, declared := range info.Uses {
			at, declaredIn := positions.PositionFor(ident.Pos(), false), positions.PositionFor(declared.Pos(), false).Filename
			if declaredIn != "" && declaredIn != at.Filename {
				uses = append(uses, Use{ident.Name, at.Filename, at.Line, declaredIn, declared.Parent() == scope, at.Offset})
			}
		}
	}
	return uses
}
