// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package gosource

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strconv"
	"strings"
)

func importPath(spec *ast.ImportSpec) string {
	pkg, _ := strconv.Unquote(spec.Path.Value) // it was parsed
	return pkg
}

// localName assumes that a package has the name of its folder.
func localName(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return path.Base(importPath(spec))
}

// importNames returns the names under which the file can refer to a package.
func (f *File) importNames(pkg string) (names []string) {
	for _, spec := range f.syntax.Imports {
		if name := localName(spec); importPath(spec) == pkg && name != "_" && name != "." {
			names = append(names, name)
		}
	}
	return names
}

// ImportName returns the name under which the file imports a package, or "".
func (f *File) ImportName(pkg string) string { return append(f.importNames(pkg), "")[0] }

// ChooseImportName returns the name under which the file imports a package, or else the first of names that the file does not use, or
// else a variant of the last.
func (f *File) ChooseImportName(pkg string, names ...string) string {
	if name := f.ImportName(pkg); name != "" {
		return name
	}
	taken := map[string]bool{}
	for _, spec := range f.syntax.Imports {
		taken[localName(spec)] = true
	}
	for node := range ast.Preorder(f.syntax) {
		if ident, ok := node.(*ast.Ident); ok && ident != f.syntax.Name {
			taken[ident.Name] = true
		}
	}
	for {
		if i := slices.IndexFunc(names, func(name string) bool { return !taken[name] }); i >= 0 {
			return names[i]
		}
		names = []string{"other" + names[len(names)-1]}
	}
}

// addImport imports a package, unless the file does so already. The line goes beside the most similar import.
func (f *File) addImport(name, pkg string) error {
	if f.ImportName(pkg) != "" {
		return nil
	}
	line := strconv.Quote(pkg)
	if name != path.Base(pkg) {
		line = name + " " + line
	}
	if len(f.syntax.Imports) == 0 {
		_, after := f.around(f.syntax.Name)
		return f.apply(f.inserting(f.syntax.Name.End()+token.Pos(len(after)), "\nimport "+line+"\n"))
	}
	beside := slices.MaxFunc(f.syntax.Imports, func(a, b *ast.ImportSpec) int {
		return similarity(importPath(a), pkg) - similarity(importPath(b), pkg)
	})
	block, marker := f.declarationOf(beside), f.scaffoldMarker("imports")
	inBlock := marker != nil && block.Lparen < marker.Pos() && marker.Pos() < block.Rparen
	switch {
	case inBlock && similarity(importPath(beside), pkg) < 2:
		return f.apply(f.insertingAt(marker, line))
	case !block.Lparen.IsValid():
		return f.apply(f.inserting(startWithDoc(block, block.Doc), "import "+line+"\n"))
	default:
		return f.apply(f.inserting(startWithDoc(beside, beside.Doc), line+"\n"+f.indent(beside)))
	}
}

// similarity returns how many folders two import paths begin with alike. Two packages of the standard library count as two.
func similarity(a, b string) int {
	x, y := strings.Split(a, "/"), strings.Split(b, "/")
	n := 0
	for n < min(len(x), len(y)) && x[n] == y[n] {
		n++
	}
	// A module path needs no dot either, but the packages of a project have at least three parts.
	if n == 0 && !strings.Contains(x[0]+y[0], ".") && max(len(x), len(y)) < 3 {
		return 2
	}
	return n
}

func startWithDoc(node ast.Node, doc *ast.CommentGroup) token.Pos {
	if doc != nil {
		return doc.Pos()
	}
	return node.Pos()
}

func (f *File) declarationOf(spec ast.Spec) *ast.GenDecl {
	for _, declaration := range f.syntax.Decls {
		if block, ok := declaration.(*ast.GenDecl); ok && slices.Contains(block.Specs, spec) {
			return block
		}
	}
	return nil
}

// dropImport removes the imports of a package, if the file no longer refers to it.
func (f *File) dropImport(pkg string) error {
	if len(f.References(pkg)) > 0 {
		return nil
	}
	var edits []edit
	for _, spec := range f.syntax.Imports {
		if importPath(spec) != pkg || !slices.Contains(f.importNames(pkg), localName(spec)) {
			continue
		}
		if block := f.declarationOf(spec); block.Lparen.IsValid() {
			edits = append(edits, f.removing(spec))
		} else {
			edits = append(edits, f.removing(block))
		}
	}
	return f.apply(edits...)
}

// A Reference is a place where a file names something of an imported package.
type Reference struct {
	Name string
	Line int

	selector *ast.SelectorExpr
	stack    []ast.Node // from the file down to the selector's parent
}

// References returns the places that name something of a package.
func (f *File) References(pkg string) (all []Reference) {
	names := f.importNames(pkg)
	ast.PreorderStack(f.syntax, nil, func(node ast.Node, stack []ast.Node) bool {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if ident, ok := selector.X.(*ast.Ident); ok && slices.Contains(names, ident.Name) {
			if _, isVariable := f.info.Uses[ident].(*types.Var); !isVariable {
				all = append(all, Reference{selector.Sel.Name, f.line(selector.Pos()), selector, slices.Clone(stack)})
			}
		}
		return true
	})
	return all
}

// A Move leads from one package to another.
type Move struct {
	From, To string // import paths
	As       string // the name of To in the file
}

// Redirect has the file take some references from the other package. It keeps the old import only if it is still used.
func (f *File) Redirect(m Move, moves func(Reference) bool) error {
	var edits []edit
	for _, ref := range f.References(m.From) {
		if moves(ref) {
			edits = append(edits, f.replacing(ref.selector.X, m.As))
		}
	}
	return f.applyMove(m, edits)
}

// Repeat has the file use a function of both packages: wherever the old one is passed in a list, or is called in a statement.
func (f *File) Repeat(m Move, function string) error {
	var edits []edit
	for _, ref := range f.References(m.From) {
		if ref.Name != function {
			continue
		}
		other := m.As + "." + function
		if statement := ref.statement(); statement != nil {
			repeated := strings.Replace(f.source(statement), f.source(ref.selector), other, 1)
			edits = append(edits, f.inserting(statement.Pos(), repeated+"\n"+f.indent(statement)))
		} else if ref.isListed() {
			edits = append(edits, f.inserting(ref.selector.End(), ", "+other))
		} else if checked, ok := f.repeatingChecked(ref, other); ok {
			edits = append(edits, checked)
		}
	}
	return f.applyMove(m, edits)
}

func (f *File) applyMove(m Move, edits []edit) error {
	if len(edits) == 0 {
		return nil
	}
	err := f.apply(edits...)
	if err != nil {
		return err
	}
	err = f.addImport(m.As, m.To)
	if err != nil {
		return err
	}
	return f.dropImport(m.From)
}

// RemoveCalls removes each statement that only calls a function of a package, and the import if nothing else needs it.
func (f *File) RemoveCalls(pkg, function string) error {
	var edits []edit
	for _, ref := range f.References(pkg) {
		if statement := ref.statement(); statement != nil && ref.Name == function {
			edits = append(edits, f.removing(statement))
		}
	}
	err := f.apply(edits...)
	if err != nil {
		return err
	}
	return f.dropImport(pkg)
}

// Beside returns the values of the string literals in the innermost call around the reference, or else in its statement.
func (r Reference) Beside() (values []string) {
	around := statementOf(r.stack)
	for _, node := range r.stack[slices.Index(r.stack, around):] {
		if _, isCall := node.(*ast.CallExpr); isCall {
			around = node
		}
	}
	for node := range ast.Preorder(around) {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			value, _ := strconv.Unquote(literal.Value) // it was parsed
			values = append(values, value)
		}
	}
	return values
}

// isListed reports whether the reference is an argument, or an element of a slice.
func (r Reference) isListed() bool {
	switch parent := r.stack[len(r.stack)-1].(type) {
	case *ast.CallExpr:
		return parent.Fun != r.selector
	case *ast.CompositeLit:
		return parent.Type != r.selector
	}
	return false
}

// statement returns the statement that does nothing but call the reference and handle its error, or nil.
func (r Reference) statement() ast.Stmt {
	call, ok := r.stack[len(r.stack)-1].(*ast.CallExpr)
	if !ok || call.Fun != r.selector {
		return nil
	}
	statement, _ := statementOf(r.stack).(ast.Stmt)
	if statement == nil || countCalls(statement) > 2 { // the call, and one such as Must around it
		return nil
	}
	outer := r.stack[slices.Index(r.stack, ast.Node(statement))-1]
	if check, ok := outer.(*ast.IfStmt); ok && check.Init == statement && check.Else == nil {
		return check
	}
	assignment, assigns := statement.(*ast.AssignStmt)
	_, calls := statement.(*ast.ExprStmt)
	if calls || assigns && len(assignment.Lhs) == 1 && types.ExprString(assignment.Lhs[0]) == "_" {
		return statement
	}
	return nil
}

func countCalls(root ast.Node) (n int) {
	for node := range ast.Preorder(root) {
		if _, ok := node.(*ast.CallExpr); ok {
			n++
		}
	}
	return n
}

// Qualify has the file take the names at these places, which are its own, from another package.
func (f *File) Qualify(uses []Use, name, pkg string) error {
	if len(uses) == 0 {
		return nil
	}
	name = f.ChooseImportName(pkg, name)
	var edits []edit
	for _, use := range uses {
		edits = append(edits, edit{use.offset, use.offset, name + "."})
	}
	err := f.apply(edits...)
	if err != nil {
		return err
	}
	return f.addImport(name, pkg)
}
