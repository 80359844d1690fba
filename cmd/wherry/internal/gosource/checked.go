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

// repeatingChecked handles a call of ref whose error is checked. It returns an edit that inserts a
// call of otherFunc, with the same check, before that call. It recognizes two forms:
//
//	Expect(pkg.F(x)).To(Succeed()) // Gomega
//
//	err := pkg.F(x)
//	if err != nil { ... } // or another statement that checksError accepts
//
// For any other code, it returns false.
func (f *File) repeatingChecked(ref Reference, otherFunc string) (edit, bool) {
	// The reference must be called, in a statement that is directly inside a block.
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
	newStatement := strings.Replace(f.source(statement), f.source(ref.selector), otherFunc, 1) + newLine
	switch callParent := ref.stack[len(ref.stack)-2].(type) {
	case *ast.CallExpr:
		_, isExprStmt := statement.(*ast.ExprStmt)
		return f.inserting(statement.Pos(), newStatement), isExprStmt && lastName(callParent.Fun) == "Expect"
	case *ast.AssignStmt:
		nextStatements, variable := block.List[slices.Index(block.List, statement)+1:], f.source(callParent.Lhs[0])
		if len(callParent.Lhs) == 1 && len(nextStatements) > 0 && checksError(nextStatements[0], variable) {
			// The new statement comes first and keeps any :=, so the original call becomes a plain
			// assignment.
			return f.replacing(statement, newStatement+f.source(nextStatements[0])+newLine+variable+" = "+f.source(call)), true
		}
	}
	return edit{}, false
}

// checksError reports whether statement looks like a check of variable: either an if statement such
// as "if err != nil { ... }", or a call that takes the variable as an argument.
func checksError(statement ast.Stmt, variable string) bool {
	isVariable := func(e ast.Expr) bool { return types.ExprString(e) == variable }
	switch statement := statement.(type) {
	case *ast.IfStmt:
		condition, isBinary := statement.Cond.(*ast.BinaryExpr)
		return isBinary && condition.Op == token.NEQ && isVariable(condition.X) && statement.Init == nil && statement.Else == nil
	case *ast.ExprStmt:
		for node := range ast.Preorder(statement) {
			if call, isCall := node.(*ast.CallExpr); isCall && slices.ContainsFunc(call.Args, isVariable) {
				return true
			}
		}
	}
	return false
}
