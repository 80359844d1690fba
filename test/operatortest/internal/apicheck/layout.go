// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"go/ast"
	"go/token"
	"sort"
	"strings"
)

// A layout says what each block of comments in a file describes, by the rules of controller-gen.
type layout struct {
	file  *ast.File
	code  string
	types []*declaration

	// Each declaration has an entry where its code starts, and one where its doc comment starts.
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

// ownerOf returns the type or the field that a block of comments describes, or nil. Each of them
// owns its doc comment, and one more block above that.
func (l *layout) ownerOf(group *ast.CommentGroup) *declaration {
	if l.trailing[group] {
		return nil
	}
	return l.declarations[l.after(group)]
}

// isPackageLevel reports whether a block of comments can hold markers of the package.
func (l *layout) isPackageLevel(group *ast.CommentGroup) bool {
	if l.docs[group] || l.trailing[group] {
		return false
	}

	// Above a type, they work even inside the parentheses of a group of types.
	owner := l.ownerOf(group)
	aboveType := owner != nil && owner.typeSpec != nil
	return aboveType || !l.isInsideDeclaration(group.Pos())
}

// after returns the position of the code or the comment that follows a block of comments.
func (l *layout) after(group *ast.CommentGroup) token.Pos {
	rest := strings.TrimLeft(l.code[group.End()-l.file.FileStart:], " \t\n")
	return l.file.FileEnd - token.Pos(len(rest))
}

// isInsideDeclaration reports whether a top-level declaration starts before pos and ends after it.
func (l *layout) isInsideDeclaration(pos token.Pos) bool {
	decls := l.file.Decls
	i := sort.Search(len(decls), func(i int) bool { return decls[i].End() > pos })
	return i < len(decls) && decls[i].Pos() < pos
}
