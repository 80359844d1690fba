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

// repeatingChecked is the part of File.Repeat that duplicates a call together with its error check.
// ref is the function being called. The returned edit inserts a call to otherFunc, with the same
// arguments and the same check, before the original call. Two forms are recognized:
//
//	Expect(pkg.F(x)).To(Succeed()) // Gomega
//
//	err := pkg.F(x)
//	if err != nil { ... } // or another statement that checksError accepts
//
// For any other code, repeatingChecked returns false.
func (f *File) repeatingChecked(ref Reference, otherFunc string) (edit, bool) {
	call := ref.call()
	statement, block := ref.statementInBlock()
	if call == nil || block == nil {
		return edit{}, false
	}

	newLine := "\n" + f.indent(statement)
	newStatement := strings.Replace(f.source(statement), f.source(ref.selector), otherFunc, 1)

	// The stack ends with the call, so the node before it is what consumes the call's result.
	resultUser := ref.stack[len(ref.stack)-2]
	if isGomegaAssertion(statement, resultUser) {
		return f.inserting(statement.Pos(), newStatement+newLine), true
	}

	assignment, isAssignment := resultUser.(*ast.AssignStmt)
	if !isAssignment || len(assignment.Lhs) != 1 {
		return edit{}, false
	}
	variable := f.source(assignment.Lhs[0])
	check := statementAfter(statement, block)
	if !checksError(check, variable) {
		return edit{}, false
	}

	// The new statement comes first and keeps any :=, so the original call becomes a plain assignment,
	// still followed by its check.
	originalCall := variable + " = " + f.source(call)
	lines := []string{newStatement, f.source(check), originalCall}
	return f.replacing(statement, strings.Join(lines, newLine)), true
}

// call returns the expression that calls the referenced function, or nil if it is not called.
func (r Reference) call() *ast.CallExpr {
	call, isCall := r.stack[len(r.stack)-1].(*ast.CallExpr)
	if !isCall || call.Fun != r.selector {
		return nil
	}
	return call
}

// statementInBlock returns the innermost statement around the reference, and the block that
// directly contains it. Both are nil if there is no such block, as in a case clause or outside a
// function.
func (r Reference) statementInBlock() (ast.Stmt, *ast.BlockStmt) {
	statement, isStatement := statementOf(r.stack).(ast.Stmt)
	if !isStatement {
		return nil, nil
	}

	depth := slices.Index(r.stack, ast.Node(statement))
	block, inBlock := r.stack[depth-1].(*ast.BlockStmt)
	if !inBlock {
		return nil, nil
	}
	return statement, block
}

// statementAfter returns the statement that follows statement in block, or nil if it is the last.
func statementAfter(statement ast.Stmt, block *ast.BlockStmt) ast.Stmt {
	next := slices.Index(block.List, statement) + 1
	if next == len(block.List) {
		return nil
	}
	return block.List[next]
}

// isGomegaAssertion reports whether statement is an assertion such as Expect(x).To(Succeed()), with
// node as its call to Expect. The caller must pass a node that is inside statement.
func isGomegaAssertion(statement ast.Stmt, node ast.Node) bool {
	_, isExpression := statement.(*ast.ExprStmt)
	call, isCall := node.(*ast.CallExpr)
	return isExpression && isCall && lastName(call.Fun) == "Expect"
}

// checksError reports whether statement looks like a check of variable: either an if statement such
// as "if err != nil { ... }", or a call that takes the variable as an argument. It is false for
// a nil statement.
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
