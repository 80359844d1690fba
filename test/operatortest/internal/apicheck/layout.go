// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"go/ast"
	"go/token"
	"sort"
	"strings"
)

// A layout works out which type or field each comment block in a Go file belongs to. It follows
// controller-gen's rules, so that the checks see a marker where controller-gen sees it.
type layout struct {
	file  *ast.File
	code  string
	types []*declaration

	// Each declaration is indexed by both the start of its code and the start of its doc comment.
	declarations map[token.Pos]*declaration

	docs     map[*ast.CommentGroup]bool // the doc comments, apart from the package's
	trailing map[*ast.CommentGroup]bool // the comments at the end of a declaration's line
}

func newLayout(file *ast.File, code string) *layout {
	l := &layout{
		file:         file,
		code:         code,
		declarations: map[token.Pos]*declaration{},
		docs:         map[*ast.CommentGroup]bool{},
		trailing:     map[*ast.CommentGroup]bool{},
	}

	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.Field:
			l.addDeclaration(&declaration{field: node}, node, node.Doc)
			l.trailing[node.Comment] = true
		case *ast.GenDecl:
			l.addGenDecl(node)
		case *ast.FuncDecl:
			l.docs[node.Doc] = true
		}
	}
	return l
}

func (l *layout) addGenDecl(decl *ast.GenDecl) {
	l.docs[decl.Doc] = true

	for _, spec := range decl.Specs {
		switch spec := spec.(type) {
		case *ast.ValueSpec:
			l.trailing[spec.Comment] = true
		case *ast.TypeSpec:
			l.trailing[spec.Comment] = true

			d := &declaration{typeSpec: spec}
			l.addDeclaration(d, spec, spec.Doc)
			if !decl.Lparen.IsValid() {
				l.addDeclaration(d, decl, decl.Doc) // the comments stand above the keyword
			}
			if !l.isInsideDeclaration(decl.Pos()) {
				l.types = append(l.types, d)
			}
		}
	}
}

func (l *layout) addDeclaration(d *declaration, node ast.Node, doc *ast.CommentGroup) {
	l.declarations[node.Pos()] = d
	if doc != nil {
		l.declarations[doc.Pos()] = d
		l.docs[doc] = true
	}
}

// ownerOf returns the type or field that a comment block describes, or nil. A type or field owns
// its doc comment and one more block above it.
func (l *layout) ownerOf(group *ast.CommentGroup) *declaration {
	if l.trailing[group] {
		return nil
	}
	return l.declarations[l.after(group)]
}

// isPackageLevel reports whether a comment block can hold package-level markers.
func (l *layout) isPackageLevel(group *ast.CommentGroup) bool {
	if l.docs[group] || l.trailing[group] {
		return false
	}

	// Package-level markers work above a type even inside a type ( ... ) block.
	owner := l.ownerOf(group)
	aboveType := owner != nil && owner.typeSpec != nil
	return aboveType || !l.isInsideDeclaration(group.Pos())
}

// after returns the position of the code or comment that follows a comment block.
func (l *layout) after(group *ast.CommentGroup) token.Pos {
	rest := strings.TrimLeft(l.code[group.End()-l.file.FileStart:], " \t\n")
	return l.file.FileEnd - token.Pos(len(rest))
}

// isInsideDeclaration reports whether pos lies inside a top-level declaration.
func (l *layout) isInsideDeclaration(pos token.Pos) bool {
	decls := l.file.Decls
	i := sort.Search(len(decls), func(i int) bool { return decls[i].End() > pos })
	return i < len(decls) && decls[i].Pos() < pos
}
