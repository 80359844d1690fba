// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package gosource

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
)

// A Snippet is code to insert into a scaffolded program that the user may have changed. On
// insertion, its variable and package names are adapted to those that the program uses.
type Snippet struct {
	// Code holds statements, list elements or comments. It uses four placeholder variables: "mgr"
	// for the manager, "scheme" for the scheme, "flags" for the flag set, and "options" for the
	// manager's options.
	Code string
	// Imports maps each package name that Code may use to its import path.
	Imports map[string]string
	// PackageNames maps import paths to package names, for packages that may not be named after
	// their directories.
	PackageNames map[string]string
}

// A role describes how to find the variable that a placeholder stands for, even if the user has
// renamed it. The variable is recognized by how the program uses it. For example, the manager is
// the variable that is assigned the result of NewManager, or is passed to SetupWithManager.
type role struct {
	description string   // for error messages
	passedTo    []string // name suffixes of functions that take the variable as first argument
	methods     []string // methods that are called on the variable
	comesFrom   []string // functions and types whose result or literal is assigned to the variable
	declaredAs  string   // the name of the variable's type, if it is a parameter
}

// roles maps each placeholder in Snippet.Code to its role.
var roles = map[string]role{
	"mgr": {
		description: "the manager",
		passedTo:    []string{"WithManager", "ManagedBy"},
		comesFrom:   []string{"NewManager", "newManager"},
		methods:     []string{"GetWebhookServer", "AddHealthzCheck", "AddReadyzCheck"},
		declaredAs:  "Manager",
	},
	"scheme": {
		description: "the scheme",
		passedTo:    []string{"AddToScheme"},
		comesFrom:   []string{"NewScheme"},
		declaredAs:  "Scheme",
	},
	"flags": {
		description: "the flag set",
		passedTo:    []string{"BindFlags"},
		comesFrom:   []string{"NewFlagSet"},
	},
	"options": {
		description: "the manager's options",
		comesFrom:   []string{"ctrl.Options", "wherry.Options", "manager.Options"},
	},
}

// InsertAtMarker inserts the snippet at the comment +kubebuilder:scaffold:NAME, unless the code is
// already there.
func (s Snippet) InsertAtMarker(f *File, name string) error {
	marker := f.scaffoldMarker(name)
	if marker == nil {
		return s.refusal("%s is missing the line \"// %sscaffold:%s\"; "+
			"add it by hand where the following code should go", f.Name, markerPrefix, name)
	}
	return s.insert(f, marker)
}

// InsertBeforeCall inserts the snippet before the first statement that is just a call to the named
// method.
func (s Snippet) InsertBeforeCall(f *File, method string) error {
	for node := range ast.Preorder(f.syntax) {
		statement, ok := node.(*ast.ExprStmt)
		if !ok {
			continue
		}
		if call, ok := statement.X.(*ast.CallExpr); ok && lastName(call.Fun) == method {
			return s.insert(f, statement)
		}
	}
	return s.refusal("%s has no call to %s to insert code before; add the following code by hand", f.Name, method)
}

// refusal returns an error that ends with the snippet's code, for the user to add by hand.
func (s Snippet) refusal(format string, args ...any) error {
	return fmt.Errorf("%s, and repeat the command:\n%s", fmt.Sprintf(format, args...), strings.TrimSpace(s.Code))
}

// insert adapts the snippet to f, inserts it at anchor, and adds the imports that it needs.
func (s Snippet) insert(f *File, anchor ast.Node) error {
	place := fmt.Sprintf("%s:%d", f.Name, f.line(anchor.Pos()))
	function := enclosingFunction(f, anchor.Pos())

	// Replace the package names and placeholders. Going backward keeps the offsets valid.
	code, imports := s.Code, map[string]string{}
	for _, t := range slices.Backward(freeNames(s.Code)) {
		name := t.text
		if pkg, isImport := s.Imports[name]; isImport {
			name = s.importName(f, pkg, name)
			imports[pkg] = name
		} else if r, hasRole := roles[name]; hasRole {
			variable, ok := r.find(f, function, anchor.Pos(), name)
			if !ok {
				return s.refusal("%s: cannot determine which variable is %s; name it %s, as in this code",
					place, r.description, t.text)
			}
			name = variable
		}
		code = code[:t.offset] + name + code[t.offset+len(t.text):]
	}

	// Skip what the file already contains. Go code is inserted either whole or not at all, but in a
	// snippet that consists only of comments, each kubebuilder marker is checked separately.
	if onlyComments := len(words(code)) == 0; onlyComments {
		code = withoutPresentMarkers(f, code)
		if code == "" {
			return nil
		}
	} else if containsCode(f, anchor, code) {
		return nil
	}

	if strings.HasPrefix(code, "if err") && !returnsOnlyError(function) {
		return s.refusal("%s: the function must return only an error; "+
			"move the marker into such a function, where the following code should go", place)
	}

	err := f.apply(f.insertingAt(anchor, code))
	for _, pkg := range slices.Sorted(maps.Keys(imports)) {
		if err == nil {
			err = f.addImport(imports[pkg], pkg)
		}
	}
	return err
}

// importName returns the name under which the inserted code refers to a package.
func (s Snippet) importName(f *File, pkg, defaultName string) string {
	hasNoAlias := func(spec *ast.ImportSpec) bool { return spec.Name == nil && importPath(spec) == pkg }
	if s.PackageNames[pkg] != "" && slices.ContainsFunc(f.syntax.Imports, hasNoAlias) {
		return s.PackageNames[pkg]
	}
	return f.ChooseImportName(pkg, defaultName)
}

// freeNames returns the identifiers in code that do not follow a dot.
func freeNames(code string) (names []scanned) {
	previous := token.ILLEGAL
	for _, t := range scan(code) {
		if t.kind == token.IDENT && previous != token.PERIOD {
			names = append(names, t)
		}
		previous = t.kind
	}
	return names
}

// containsCode reports whether the declaration around anchor already contains the tokens of code.
func containsCode(f *File, anchor ast.Node, code string) bool {
	// Pad with spaces so that the first and last tokens cannot match part of a longer token.
	wanted := " " + strings.Join(words(code), " ") + " "
	for _, declaration := range f.syntax.Decls {
		existing := strings.Join(words(f.source(declaration)), " ") + " "
		if contains(declaration, anchor.Pos()) && strings.Contains(existing, wanted) {
			return true
		}
	}
	return false
}

// withoutPresentMarkers returns comments without the marker lines that f already contains.
func withoutPresentMarkers(f *File, comments string) string {
	newLines := ""
	for line := range strings.Lines(comments) {
		marker := markerText(&ast.Comment{Text: strings.TrimSpace(line)})
		isPresent := marker != "" && slices.ContainsFunc(f.comments(), func(c *ast.Comment) bool { return markerText(c) == marker })
		if !isPresent {
			newLines += line
		}
	}
	return newLines
}

func contains(node ast.Node, pos token.Pos) bool { return node.Pos() <= pos && pos < node.End() }

// enclosingFunction returns the innermost function declaration or literal around pos, or nil.
func enclosingFunction(f *File, pos token.Pos) (function ast.Node) {
	for node := range ast.Preorder(f.syntax) {
		switch node.(type) {
		case *ast.FuncDecl, *ast.FuncLit:
			if contains(node, pos) {
				function = node
			}
		}
	}
	return function
}

func returnsOnlyError(function ast.Node) bool {
	var results *ast.FieldList
	switch function := function.(type) {
	case *ast.FuncDecl:
		results = function.Type.Results
	case *ast.FuncLit:
		results = function.Type.Results
	}
	return results.NumFields() == 1 && lastName(results.List[0].Type) == "error"
}

// find returns the expression to substitute for placeholder in code that is inserted at pos.
// function is the function that encloses pos.
//
// If a variable with the placeholder's own name is in scope, find returns that name. Otherwise, it
// searches the function for expressions that fit the role, and then the whole file if the function
// has none. If several fit and none is named like the placeholder, find reports false rather than
// guess, because a wrong guess could still compile.
func (r role) find(f *File, function ast.Node, pos token.Pos, placeholder string) (expression string, ok bool) {
	if function == nil {
		return "", false
	}
	if _, isVariable := f.lookUp(placeholder, pos).(*types.Var); isVariable {
		return placeholder, true
	}

	candidates := r.candidatesIn(f, function, pos)
	if len(candidates) == 0 {
		candidates = r.candidatesIn(f, f.syntax, pos)
	}

	switch {
	case slices.Contains(candidates, placeholder):
		return placeholder, true
	case len(candidates) == 1:
		return candidates[0], true
	default:
		return "", false
	}
}

// candidatesIn returns the distinct expressions in tree that fit the role and can be used at pos.
// An expression cannot be used if its variable is out of scope at pos, or is shadowed there.
func (r role) candidatesIn(f *File, tree ast.Node, pos token.Pos) (candidates []string) {
	for node := range ast.Preorder(tree) {
		candidate := r.candidate(node)
		variable := rootOf(candidate)
		if variable == nil {
			continue
		}

		// Only this file is type-checked, so a variable from another file has no object.
		atCandidate, atPos := f.info.ObjectOf(variable), f.lookUp(variable.Name, pos)
		isFromOtherFile := atCandidate == nil && atPos == nil
		isInScope := atCandidate != nil && atCandidate == atPos

		text := types.ExprString(candidate)
		if (isFromOtherFile || isInScope) && !slices.Contains(candidates, text) {
			candidates = append(candidates, text)
		}
	}
	return candidates
}

// lookUp returns the object that name refers to at pos, or nil if it is unknown in this file.
func (f *File) lookUp(name string, pos token.Pos) types.Object {
	_, object := f.scope.Innermost(pos).LookupParent(name, pos)
	return object
}

// candidate returns the expression that node uses or declares in this role, or nil.
func (r role) candidate(node ast.Node) ast.Expr {
	switch node := node.(type) {
	case *ast.CallExpr:
		name := lastName(node.Fun)
		if selector, ok := node.Fun.(*ast.SelectorExpr); ok && slices.Contains(r.methods, name) {
			return selector.X
		}
		if len(node.Args) > 0 && slices.ContainsFunc(r.passedTo, func(suffix string) bool { return strings.HasSuffix(name, suffix) }) {
			return node.Args[0]
		}
	case *ast.AssignStmt:
		if r.isSource(node.Rhs[0]) {
			return node.Lhs[0]
		}
	case *ast.ValueSpec:
		if len(node.Values) > 0 && r.isSource(node.Values[0]) {
			return node.Names[0]
		}
	case *ast.Field:
		if len(node.Names) == 1 && r.declaredAs != "" && lastName(node.Type) == r.declaredAs {
			return node.Names[0]
		}
	}
	return nil
}

// isSource reports whether value is a call or a literal that r.comesFrom lists.
func (r role) isSource(value ast.Expr) bool {
	switch value := value.(type) {
	case *ast.CallExpr:
		return slices.Contains(r.comesFrom, lastName(value.Fun))
	case *ast.CompositeLit:
		return slices.Contains(r.comesFrom, types.ExprString(value.Type))
	}
	return false
}

// rootOf returns the identifier x for the expressions x, x.y and x.y(), and nil for others.
func rootOf(expression ast.Expr) *ast.Ident {
	switch expression := expression.(type) {
	case *ast.Ident:
		return expression
	case *ast.SelectorExpr:
		return rootOf(expression.X)
	case *ast.CallExpr:
		if _, isMethod := expression.Fun.(*ast.SelectorExpr); isMethod && len(expression.Args) == 0 {
			return rootOf(expression.Fun)
		}
	}
	return nil
}

// lastName returns "y" for the expressions y, x.y and *x.y, and "" for others.
func lastName(expression ast.Expr) string {
	switch expression := expression.(type) {
	case *ast.Ident:
		return expression.Name
	case *ast.SelectorExpr:
		return expression.Sel.Name
	case *ast.StarExpr:
		return lastName(expression.X)
	}
	return ""
}

// ParseImport returns the name and the path in a line of an import block.
func ParseImport(line string) (name, pkg string) {
	fields := strings.Fields(line)
	pkg = strings.Trim(fields[len(fields)-1], `"`)
	if len(fields) == 1 {
		return path.Base(pkg), pkg
	}
	return fields[0], pkg
}
