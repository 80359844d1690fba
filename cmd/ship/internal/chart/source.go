// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// serviceInSource returns the Service for which the operator in dir generates its certificate. In a
// new project, the cmd directory contains
//
//	var certificate = certs.Options{Service: "backup-webhook-service", ...}
//
// It returns "" if the code may use another name, since a wrong guess would stop a deploy.
func serviceInSource(dir string) string {
	var services []string
	var mayDiffer bool
	for _, file := range parseProgram(dir) {
		ast.Inspect(file, func(node ast.Node) bool {
			if options, ok := node.(*ast.CompositeLit); ok && isSelector(options.Type, "certs", "Options") {
				services = append(services, stringValue(fieldOf(options, "Service")))
				mayDiffer = mayDiffer || fieldOf(options, "Hosts") != nil
			}

			mayDiffer = mayDiffer || maySetNames(node)
			return true
		})
	}

	if mayDiffer || len(services) != 1 {
		return ""
	}
	return services[0]
}

// maySetNames reports whether node assigns to a field called Service or Hosts, or takes its
// address, as in flags.StringVar(&certificate.Service, ...).
func maySetNames(node ast.Node) bool {
	isNameField := func(expression ast.Expr) bool {
		selector, ok := expression.(*ast.SelectorExpr)
		return ok && (selector.Sel.Name == "Service" || selector.Sel.Name == "Hosts")
	}

	switch node := node.(type) {
	case *ast.AssignStmt:
		return slices.ContainsFunc(node.Lhs, isNameField)
	case *ast.UnaryExpr:
		return node.Op == token.AND && isNameField(node.X)
	}
	return false
}

// parseProgram parses the non-test Go files in the project's cmd directory. It skips files that it
// cannot read, because the compiler reports those errors better.
func parseProgram(dir string) []*ast.File {
	entries, _ := os.ReadDir(filepath.Join(dir, "cmd"))

	var files []*ast.File
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), ".go") || strings.HasSuffix(entry.Name(), "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, "cmd", entry.Name()), nil, parser.SkipObjectResolution)
		if err == nil {
			files = append(files, file)
		}
	}
	return files
}

// isSelector reports whether node is the expression left.right.
func isSelector(node ast.Node, left, right string) bool {
	selector, ok := node.(*ast.SelectorExpr)
	return ok && isIdentifier(selector.X, left) && selector.Sel.Name == right
}

func isIdentifier(node ast.Node, name string) bool {
	identifier, ok := node.(*ast.Ident)
	return ok && identifier.Name == name
}

// fieldOf returns the value of the named field in a struct literal, or nil.
func fieldOf(literal *ast.CompositeLit, name string) ast.Expr {
	for _, element := range literal.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok && isIdentifier(field.Key, name) {
			return field.Value
		}
	}
	return nil
}

// stringValue returns the value of a string literal, and "" for any other expression.
func stringValue(expression ast.Expr) string {
	literal, ok := expression.(*ast.BasicLit)
	if !ok {
		return ""
	}
	value, _ := strconv.Unquote(literal.Value) // empty for a number
	return value
}
