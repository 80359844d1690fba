// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package gosource reads and edits hand-written Go code.
//
// An edit locates its target in the syntax tree, replaces only that range of the text so that
// comments stay in place, and reparses the file. Imported packages are never loaded, so gosource
// needs no go command, and the code only has to parse, not compile.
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

// A File is the text of a Go file with its syntax tree. The text must have LF line endings.
type File struct {
	Name string

	text      []byte
	formatted bool // whether the original text was formatted as by gofmt
	positions *token.FileSet
	syntax    *ast.File
	info      *types.Info
	scope     *types.Scope // the package scope, with only this file's declarations
}

// Parse parses text as the Go file with the given name.
func Parse(name string, text []byte) (*File, error) {
	f := &File{Name: name}
	err := f.parse(text)
	if err != nil {
		return nil, fmt.Errorf("fix this error first: %w", err)
	}

	formatted, _ := format.Source(text) // cannot fail for text that parses
	f.formatted = bytes.Equal(formatted, text)
	return f, nil
}

// parse replaces the file's text and everything derived from it. On error, f is unchanged.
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

// resolve type-checks the files of one package, fills info, and returns the package scope.
func resolve(positions *token.FileSet, info *types.Info, files ...*ast.File) *types.Scope {
	pkg := types.NewPackage(files[0].Name.Name, files[0].Name.Name)
	// There is no importer, so every import fails. Setting Error keeps the checker going.
	_ = types.NewChecker(&types.Config{Error: func(error) {}}, positions, pkg, info).Files(files)
	return pkg.Scope()
}

// Bytes returns the edited text. It applies gofmt only if the original text was formatted.
func (f *File) Bytes() []byte {
	if !f.formatted {
		return f.text
	}
	text, _ := format.Source(f.text) // cannot fail for text that parses
	return text
}

// An edit replaces the text between two offsets.
type edit struct {
	start, end int
	text       string
}

// apply applies edits, which must not overlap, and reparses the file, invalidating all syntax nodes
// obtained earlier.
func (f *File) apply(edits ...edit) error {
	// Work from the end of the file, so that the offsets of the remaining edits stay valid.
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(b.start, a.start) })
	text := slices.Clone(f.text)
	for _, e := range edits {
		text = slices.Replace(text, e.start, e.end, []byte(e.text)...)
	}

	err := f.parse(text)
	if err != nil {
		return fmt.Errorf("this command cannot edit %s with its current formatting; run gofmt on it, and repeat the command: %w", f.Name, err)
	}
	return nil
}

func (f *File) offset(pos token.Pos) int { return int(pos - f.syntax.FileStart) }
func (f *File) line(pos token.Pos) int   { return f.positions.PositionFor(pos, false).Line }

func (f *File) source(node ast.Node) string {
	return string(f.text[f.offset(node.Pos()):f.offset(node.End())])
}

// replacing returns an edit that replaces node with text.
func (f *File) replacing(node ast.Node, text string) edit {
	return edit{f.offset(node.Pos()), f.offset(node.End()), text}
}

// inserting returns an edit that inserts text at pos.
func (f *File) inserting(pos token.Pos, text string) edit {
	return edit{f.offset(pos), f.offset(pos), text}
}

// around returns the text before node on its first line, and the text after it on its last line,
// including the line feed.
func (f *File) around(node ast.Node) (before, after string) {
	start, end := f.offset(node.Pos()), f.offset(node.End())
	before = string(f.text[bytes.LastIndexByte(f.text[:start], '\n')+1 : start])
	for line := range bytes.Lines(f.text[end:]) {
		return before, string(line) // only the first line is needed
	}
	return before, ""
}

// indent returns the leading white space of the line on which node begins.
func (f *File) indent(node ast.Node) string {
	before, _ := f.around(node)
	return before[:len(before)-len(strings.TrimLeft(before, " \t"))]
}

// removing returns an edit that removes node and any semicolon after it. If node is alone on its
// lines, apart from a trailing comment, the edit removes those lines entirely.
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

// SetConstraint puts a //go:build line at the top of the file, which must not have one yet.
func (f *File) SetConstraint(line string) error { return f.apply(edit{0, 0, line + "\n\n"}) }

// Declarations returns the package-level names that the file declares. A nil file has none.
func (f *File) Declarations() []string {
	if f == nil {
		return nil
	}
	return f.scope.Names()
}

// A Text is a string literal in a file. Commands search these for names that the compiler does not
// check, such as an API version or the name of a sample file.
type Text struct {
	Value string
	Line  int
	// Beside holds the values of all string literals in the same statement or declaration, including
	// this one. They provide context, such as the kind that a "v1" belongs to.
	Beside []string

	literal *ast.BasicLit
}

// Texts returns the file's string literals, except for import paths.
func (f *File) Texts() (texts []Text) {
	var owners []ast.Node // owners[i] is the statement or declaration that contains texts[i]
	valuesByOwner := map[ast.Node][]string{}
	ast.PreorderStack(f.syntax, nil, func(node ast.Node, stack []ast.Node) bool {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			value, _ := strconv.Unquote(literal.Value) // the parser has validated the literal
			owner := statementOf(stack)
			texts = append(texts, Text{Value: value, Line: f.line(literal.Pos()), literal: literal})
			owners = append(owners, owner)
			valuesByOwner[owner] = append(valuesByOwner[owner], value)
		}
		_, isImport := node.(*ast.ImportSpec)
		return !isImport
	})

	for i, owner := range owners {
		texts[i].Beside = valuesByOwner[owner]
	}
	return texts
}

// statementOf returns the innermost statement or declaration in stack, which is a path from the
// root of the syntax tree.
func statementOf(stack []ast.Node) ast.Node {
	for _, node := range slices.Backward(stack) {
		switch node.(type) {
		case ast.Stmt, ast.Decl:
			return node
		}
	}
	return nil
}

// ReplaceFileName replaces oldName with newName in every string literal that is either oldName or a
// path ending in it.
func (f *File) ReplaceFileName(oldName, newName string) error {
	var edits []edit
	for _, text := range f.Texts() {
		if text.Value == oldName || strings.HasSuffix(text.Value, "/"+oldName) {
			edits = append(edits, f.replacing(text.literal, strconv.Quote(strings.TrimSuffix(text.Value, oldName)+newName)))
		}
	}
	return f.apply(edits...)
}

// SameCode reports whether two files have the same code, ignoring comments, layout and the package
// clause.
func SameCode(a, b []byte) bool {
	const clause = 2 // the number of tokens in "package name"
	x, y := words(string(a)), words(string(b))
	return len(x) >= clause && len(y) >= clause && slices.Equal(x[clause:], y[clause:])
}

// words returns the tokens of code as strings for comparison. It omits semicolons and commas, which
// depend on where the lines break.
func words(code string) (all []string) {
	for _, t := range scan(code) {
		if t.kind != token.SEMICOLON && t.kind != token.COMMA {
			all = append(all, t.kind.String()+t.text)
		}
	}
	return all
}

// A scanned is a token with its offset in the code.
type scanned struct {
	offset int
	kind   token.Token
	text   string
}

// scan splits code into tokens, skipping comments.
func scan(code string) (tokens []scanned) {
	var s scanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(code))
	s.Init(file, []byte(code), nil, 0)
	for pos, kind, text := s.Scan(); kind != token.EOF; pos, kind, text = s.Scan() {
		tokens = append(tokens, scanned{file.Offset(pos), kind, text})
	}
	return tokens
}
