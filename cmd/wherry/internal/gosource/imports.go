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
	pkg, _ := strconv.Unquote(spec.Path.Value) // the parser has validated the literal
	return pkg
}

// localName returns the name that an import declares in its file. Without an alias, it assumes that
// the package is named after its directory.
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

// ChooseImportName returns the name by which the file should refer to pkg: the existing name if the
// file already imports pkg, or else the first of names that is unused in the file. If all are
// taken, it prefixes the last one with "other" until the name is free.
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

// addImport imports pkg under name, unless the file already imports it.
//
// To keep related imports together, it inserts the new one above the import with the most similar
// path. If no path is similar, it uses the +kubebuilder:scaffold:imports marker instead, provided
// that the import block has one.
func (f *File) addImport(name, pkg string) error {
	if f.ImportName(pkg) != "" {
		return nil
	}

	line := strconv.Quote(pkg)
	if name != path.Base(pkg) {
		line = name + " " + line
	}

	if len(f.syntax.Imports) == 0 {
		_, restOfLine := f.around(f.syntax.Name)
		return f.apply(f.inserting(f.syntax.Name.End()+token.Pos(len(restOfLine)), "\nimport "+line+"\n"))
	}

	closest := slices.MaxFunc(f.syntax.Imports, func(a, b *ast.ImportSpec) int {
		return similarity(importPath(a), pkg) - similarity(importPath(b), pkg)
	})
	block, marker := f.declarationOf(closest), f.scaffoldMarker("imports")
	blockHasMarker := marker != nil && block.Lparen < marker.Pos() && marker.Pos() < block.Rparen
	switch {
	case blockHasMarker && similarity(importPath(closest), pkg) < 2:
		return f.apply(f.insertingAt(marker, line))
	case !block.Lparen.IsValid(): // a single import without parentheses
		return f.apply(f.inserting(startWithDoc(block, block.Doc), "import "+line+"\n"))
	default:
		return f.apply(f.inserting(startWithDoc(closest, closest.Doc), line+"\n"+f.indent(closest)))
	}
}

// similarity returns the number of leading elements that two import paths share. Two standard
// library packages with nothing in common score 2, so that they still count as similar.
func similarity(a, b string) int {
	x, y := strings.Split(a, "/"), strings.Split(b, "/")
	n := 0
	for n < min(len(x), len(y)) && x[n] == y[n] {
		n++
	}

	// Standard packages have no dot in their first element. A module path may lack one too, but the
	// paths of a project's packages have at least three elements.
	if n == 0 && !strings.Contains(x[0]+y[0], ".") && max(len(x), len(y)) < 3 {
		return 2
	}
	return n
}

// startWithDoc returns the position where node begins, including its doc comment.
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

// A Reference is a use of a name from an imported package, such as v1.AddToScheme.
type Reference struct {
	Name string // the part after the dot
	Line int

	selector *ast.SelectorExpr
	stack    []ast.Node // from the file down to the selector's parent
}

// References returns the file's references to the package with the import path pkg.
func (f *File) References(pkg string) (all []Reference) {
	names := f.importNames(pkg)
	ast.PreorderStack(f.syntax, nil, func(node ast.Node, stack []ast.Node) bool {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			return true
		}

		if ident, ok := selector.X.(*ast.Ident); ok && slices.Contains(names, ident.Name) {
			// A variable may shadow the name of the package.
			if _, isVariable := f.info.Uses[ident].(*types.Var); !isVariable {
				all = append(all, Reference{selector.Sel.Name, f.line(selector.Pos()), selector, slices.Clone(stack)})
			}
		}
		return true
	})
	return all
}

// A Move names an old and a new package for Redirect and Repeat, such as the packages of two API
// versions.
type Move struct {
	From, To string // import paths
	As       string // the name of To in the file
}

// Redirect rewrites each reference to m.From for which shouldMove returns true to refer to m.To. It
// keeps the old import only if it is still used.
func (f *File) Redirect(m Move, shouldMove func(Reference) bool) error {
	var edits []edit
	for _, ref := range f.References(m.From) {
		if shouldMove(ref) {
			edits = append(edits, f.replacing(ref.selector.X, m.As))
		}
	}
	return f.applyMove(m, edits)
}

// Repeat makes the file use the named function of m.To wherever it uses that of m.From, while
// keeping the original. For example, next to a call to v1alpha1.AddToScheme, it adds a call to
// v1.AddToScheme.
//
// It handles a function that is called in a statement, passed as an argument or listed in a slice
// literal. It skips other uses.
func (f *File) Repeat(m Move, function string) error {
	var edits []edit
	for _, ref := range f.References(m.From) {
		if ref.Name != function {
			continue
		}

		otherFunc := m.As + "." + function
		if statement := ref.statement(); statement != nil {
			newStatement := strings.Replace(f.source(statement), f.source(ref.selector), otherFunc, 1)
			edits = append(edits, f.inserting(statement.Pos(), newStatement+"\n"+f.indent(statement)))
		} else if ref.isListed() {
			edits = append(edits, f.inserting(ref.selector.End(), ", "+otherFunc))
		} else if e, ok := f.repeatingChecked(ref, otherFunc); ok {
			edits = append(edits, e)
		}
	}
	return f.applyMove(m, edits)
}

// applyMove applies edits and updates the imports to match. Without edits, it does nothing.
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

// RemoveCalls removes each statement that only calls the given function of pkg. It also removes the
// import if nothing else needs it.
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

// Beside returns the string literals near the reference, such as "Backup" in
// v1.GroupVersion.WithKind("Backup"). It searches the innermost call that contains the reference,
// or the whole statement if the reference is not inside a call.
func (r Reference) Beside() (values []string) {
	container := statementOf(r.stack)
	for _, node := range r.stack[slices.Index(r.stack, container):] {
		if _, isCall := node.(*ast.CallExpr); isCall {
			container = node
		}
	}

	for node := range ast.Preorder(container) {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			value, _ := strconv.Unquote(literal.Value) // the parser has validated the literal
			values = append(values, value)
		}
	}
	return values
}

// isListed reports whether the reference is an argument of a call or an element of a slice literal.
func (r Reference) isListed() bool {
	switch parent := r.stack[len(r.stack)-1].(type) {
	case *ast.CallExpr:
		return parent.Fun != r.selector
	case *ast.CompositeLit:
		return parent.Type != r.selector
	}
	return false
}

// statement returns the statement that does nothing but call the reference and handle its error, or
// nil if there is none. It recognizes these forms:
//
//	pkg.F(x)
//	Must(pkg.F(x))
//	_ = pkg.F(x)
//	if err := pkg.F(x); err != nil { ... }
func (r Reference) statement() ast.Stmt {
	call, ok := r.stack[len(r.stack)-1].(*ast.CallExpr)
	if !ok || call.Fun != r.selector {
		return nil
	}

	statement, _ := statementOf(r.stack).(ast.Stmt)
	if statement == nil || countCalls(statement) > 2 { // allow one wrapper, such as Must
		return nil
	}

	parent := r.stack[slices.Index(r.stack, ast.Node(statement))-1]
	if check, ok := parent.(*ast.IfStmt); ok && check.Init == statement && check.Else == nil {
		return check
	}

	assignment, isAssignment := statement.(*ast.AssignStmt)
	_, isExprStmt := statement.(*ast.ExprStmt)
	discardsResult := isAssignment && len(assignment.Lhs) == 1 && types.ExprString(assignment.Lhs[0]) == "_"
	if isExprStmt || discardsResult {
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

// Qualify prefixes each of the identifiers in uses with a package name, so that Foo becomes
// name.Foo, and imports pkg. It chooses another name if name is taken. All uses must be in this
// file.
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
