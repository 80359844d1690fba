// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package gosource reads and edits Go code that people have written.
//
// An edit finds its place in the syntax tree, and replaces only that text, so comments stay where they are. The result is parsed again.
// Imports are not followed: nothing here needs the go command, or code that compiles.
package gosource

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/build/constraint"
	"go/format"
	"go/parser"
	"go/scanner"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"
)

// A File is the text of a Go file with its syntax. Its lines must end in plain line feeds.
type File struct {
	Name string

	text      []byte
	formatted bool // gofmt would have left the file alone before any edit
	positions *token.FileSet
	syntax    *ast.File
	info      *types.Info
	scope     *types.Scope
}

// Parse reads a file.
func Parse(name string, text []byte) (*File, error) {
	f := &File{Name: name}
	err := f.parse(text)
	if err != nil {
		return nil, fmt.Errorf("correct this first: %w", err)
	}
	formatted, _ := format.Source(text) // it was parsed
	f.formatted = bytes.Equal(formatted, text)
	return f, nil
}

func (f *File) parse(text []byte) error {
	positions := token.NewFileSet()
	syntax, err := parser.ParseFile(positions, f.Name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	f.text, f.positions, f.syntax = text, positions, syntax
	f.info = &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	f.scope = resolve(positions, f.info, syntax)
	return nil
}

// resolve returns what the files of one package declare, and fills info.
func resolve(positions *token.FileSet, info *types.Info, files ...*ast.File) *types.Scope {
	pkg := types.NewPackage(files[0].Name.Name, files[0].Name.Name)
	_ = types.NewChecker(&types.Config{Error: func(error) {}}, positions, pkg, info).Files(files) // each import is an error
	return pkg.Scope()
}

// Bytes returns the text with all edits. It is formatted if the file was.
func (f *File) Bytes() []byte {
	if !f.formatted {
		return f.text
	}
	text, _ := format.Source(f.text) // it was parsed
	return text
}

// An edit replaces the text between two offsets.
type edit struct {
	start, end int
	text       string
}

// apply makes edits that do not overlap. All nodes are invalid afterwards.
func (f *File) apply(edits ...edit) error {
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(b.start, a.start) })
	text := slices.Clone(f.text)
	for _, e := range edits {
		text = slices.Replace(text, e.start, e.end, []byte(e.text)...)
	}
	err := f.parse(text)
	if err != nil {
		return fmt.Errorf("this command cannot edit %s as it is laid out; run gofmt on it, and repeat the command: %w", f.Name, err)
	}
	return nil
}

func (f *File) offset(pos token.Pos) int { return int(pos - f.syntax.FileStart) }
func (f *File) line(pos token.Pos) int   { return f.positions.PositionFor(pos, false).Line }

func (f *File) source(node ast.Node) string {
	return string(f.text[f.offset(node.Pos()):f.offset(node.End())])
}

func (f *File) replacing(node ast.Node, text string) edit {
	return edit{f.offset(node.Pos()), f.offset(node.End()), text}
}

func (f *File) inserting(pos token.Pos, text string) edit {
	return edit{f.offset(pos), f.offset(pos), text}
}

// around returns what stands before a node in its first line, and after it in its last, with the line feed.
func (f *File) around(node ast.Node) (before, after string) {
	start, end := f.offset(node.Pos()), f.offset(node.End())
	before = string(f.text[bytes.LastIndexByte(f.text[:start], '\n')+1 : start])
	for line := range bytes.Lines(f.text[end:]) {
		return before, string(line)
	}
	return before, ""
}

// indent returns the space at the start of a node's line.
func (f *File) indent(node ast.Node) string {
	before, _ := f.around(node)
	return before[:len(before)-len(strings.TrimLeft(before, " \t"))]
}

// removing removes a node. If only a comment shares its lines, they go too.
func (f *File) removing(node ast.Node) edit {
	e := f.replacing(node, "")
	before, after := f.around(node)
	rest := strings.TrimSpace(after)
	if strings.TrimSpace(before) == "" && (rest == "" || strings.HasPrefix(rest, "//")) {
		e.start -= len(before)
		e.end += len(after)
	} else if strings.HasPrefix(rest, ";") {
		e.end += strings.Index(after, ";") + 1
	}
	return e
}

// Package returns the name in the package clause.
func (f *File) Package() string { return f.syntax.Name.Name }

// SetPackage changes the name in the package clause.
func (f *File) SetPackage(name string) error { return f.apply(f.replacing(f.syntax.Name, name)) }

// Constraint returns the file's //go:build line, or "".
func (f *File) Constraint() string {
	for _, comment := range f.comments() {
		if comment.Pos() < f.syntax.Package && constraint.IsGoBuild(comment.Text) {
			return comment.Text
		}
	}
	return ""
}

// SetConstraint gives a file without a //go:build line this one.
func (f *File) SetConstraint(line string) error { return f.apply(edit{0, 0, line + "\n\n"}) }

// Declarations returns the names that the file declares for its package. A nil file has none.
func (f *File) Declarations() []string {
	if f == nil {
		return nil
	}
	return f.scope.Names()
}

// A Text is a string literal.
type Text struct {
	Value string
	Line  int
	// Beside has the values of all string literals in the same statement or declaration.
	Beside []string

	literal *ast.BasicLit
}

// Texts returns the string literals, without the paths of imports.
func (f *File) Texts() (texts []Text) {
	var owners []ast.Node
	beside := map[ast.Node][]string{}
	ast.PreorderStack(f.syntax, nil, func(node ast.Node, stack []ast.Node) bool {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			value, _ := strconv.Unquote(literal.Value) // it was parsed
			owner := statementOf(stack)
			texts = append(texts, Text{Value: value, Line: f.line(literal.Pos()), literal: literal})
			owners = append(owners, owner)
			beside[owner] = append(beside[owner], value)
		}
		_, isImport := node.(*ast.ImportSpec)
		return !isImport
	})
	for i, owner := range owners {
		texts[i].Beside = beside[owner]
	}
	return texts
}

// statementOf returns the innermost statement or declaration in a path from the root.
func statementOf(stack []ast.Node) ast.Node {
	for _, node := range slices.Backward(stack) {
		switch node.(type) {
		case ast.Stmt, ast.Decl:
			return node
		}
	}
	return nil
}

// ReplaceFileName changes the string literals that are a file's name, or a path that ends in it.
func (f *File) ReplaceFileName(old, with string) error {
	var edits []edit
	for _, text := range f.Texts() {
		if text.Value == old || strings.HasSuffix(text.Value, "/"+old) {
			edits = append(edits, f.replacing(text.literal, strconv.Quote(strings.TrimSuffix(text.Value, old)+with)))
		}
	}
	return f.apply(edits...)
}

// SameCode reports whether two files have the same code. Comments, layout and the package clause do not count.
func SameCode(a, b []byte) bool {
	const clause = 2 // words
	x, y := words(string(a)), words(string(b))
	return len(x) >= clause && len(y) >= clause && slices.Equal(x[clause:], y[clause:])
}

// words returns the tokens of Go code, without those that depend on where its lines break.
func words(code string) (all []string) {
	for _, t := range scan(code) {
		if t.kind != token.SEMICOLON && t.kind != token.COMMA {
			all = append(all, t.kind.String()+t.text)
		}
	}
	return all
}

type scanned struct {
	offset int
	kind   token.Token
	text   string
}

func scan(code string) (tokens []scanned) {
	var s scanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(code))
	s.Init(file, []byte(code), nil, 0)
	for pos, kind, text := s.Scan(); kind != token.EOF; pos, kind, text = s.Scan() {
		tokens = append(tokens, scanned{file.Offset(pos), kind, text})
	}
	return tokens
}
