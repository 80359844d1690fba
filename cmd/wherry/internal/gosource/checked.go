// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package gosource

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// repeatingChecked returns the edit that calls another function before the reference, with the same check of its error. It knows
// Gomega's Expect around the call, and an assignment whose next statement checks it.
func (f *File) repeatingChecked(ref Reference, other string) (edit, bool) {
	call, isCall := ref.stack[len(ref.stack)-1].(*ast.CallExpr)
	statement, isStatement := statementOf(ref.stack).(ast.Stmt)
	if !isCall || !isStatement || call.Fun != ref.selector {
		return edit{}, false
	}
	block, inBlock := ref.stack[slices.Index(ref.stack, ast.Node(statement))-1].(*ast.BlockStmt)
	if !inBlock {
		return edit{}, false
	}
	newLine := "\n" + f.indent(statement)
	repeated := strings.Replace(f.source(statement), f.source(ref.selector), other, 1) + newLine
	switch around := ref.stack[len(ref.stack)-2].(type) {
	case *ast.CallExpr:
		_, onlyCalls := statement.(*ast.ExprStmt)
		return f.inserting(statement.Pos(), repeated), onlyCalls && lastName(around.Fun) == "Expect"
	case *ast.AssignStmt:
		rest, variable := block.List[slices.Index(block.List, statement)+1:], f.source(around.Lhs[0])
		if len(around.Lhs) == 1 && len(rest) > 0 && checksError(rest[0], variable) {
			// The repetition comes first, so it declares the variable if the statement did.
			return f.replacing(statement, repeated+f.source(rest[0])+newLine+variable+" = "+f.source(call)), true
		}
	}
	return edit{}, false
}

// checksError reports whether a statement is like if err != nil {…}, or passes the variable to a function.
func checksError(statement ast.Stmt, variable string) bool {
	isVariable := func(e ast.Expr) bool { return types.ExprString(e) == variable }
	switch statement := statement.(type) {
	case *ast.IfStmt:
		condition, compares := statement.Cond.(*ast.BinaryExpr)
		return compares && condition.Op == token.NEQ && isVariable(condition.X) && statement.Init == nil && statement.Else == nil
	case *ast.ExprStmt:
		for node := range ast.Preorder(statement) {
			if call, isCall := node.(*ast.CallExpr); isCall && slices.ContainsFunc(call.Args, isVariable) {
				return true
			}
		}
	}
	return false
}
