// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package celrule guesses from its text whether a CEL validation rule forbids false or 0.
// Evaluating the rule would add CEL to the dependencies of every project.
package celrule

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// guard matches a leading "!has(self.a) || ", and captures self.a and the rest of the rule.
	guard = regexp.MustCompile(`^\s*!has\(([\w.]+)\)\s*\|\|(.*)$`)

	// listMacro matches the start of a call such as "self.items.all(".
	listMacro = regexp.MustCompile(`[\w.]*\.(all|exists|exists_one)\(`)

	// selection matches a path such as self.a.b or item.a.b.
	selection = regexp.MustCompile(`\b[a-zA-Z]\w*(\.\w+)+`)

	// boundWithZero matches comparisons such as "self <= 10" and "self.a >= 0".
	boundWithZero = regexp.MustCompile(`^\s*[\w.]+\s*(<=?\s*[\d.]+|>=\s*0(\.0)?)\s*$`)
)

// MayForbidZero reports whether a rule on a Boolean or a number may forbid false or 0.
func MayForbidZero(rule string) bool { return len(restrictions(rule)) > 0 }

// MayForbidZeroIn is like MayForbidZero, for the rule of an enclosing object. isField gets paths
// such as "self.a.b". Only a condition about that field alone counts, because one that relates
// several fields usually allows false or 0 in some objects.
func MayForbidZeroIn(rule string, isField func(path string) bool) bool {
	return slices.ContainsFunc(restrictions(rule), func(condition string) bool {
		paths := slices.Compact(selection.FindAllString(listMacro.ReplaceAllString(condition, ""), -1))
		return len(paths) == 1 && isField(paths[0])
	})
}

// restrictions returns the conditions of a rule that a new object must all meet, except for those
// that plainly allow 0.
func restrictions(rule string) []string {
	if strings.Contains(rule, "oldSelf") {
		return nil // such a rule only restricts updates
	}

	// Drop the tests that only keep the rest of the rule from reading an absent field.
	for m := guard.FindStringSubmatch(rule); m != nil && strings.Contains(m[2], m[1]); m = guard.FindStringSubmatch(rule) {
		rule = m[2]
	}

	return slices.DeleteFunc(splitAtAnd(rule), boundWithZero.MatchString)
}

// splitAtAnd returns the operands of rule if its outermost operator is &&, and otherwise the rule.
func splitAtAnd(rule string) (operands []string) {
	depth, start := 0, 0
	for i, char := range rule {
		switch {
		case char == '(':
			depth++
		case char == ')':
			depth--
		case depth == 0 && (char == '|' || char == '?'):
			return []string{rule}
		case depth == 0 && i >= start && strings.HasPrefix(rule[i:], "&&"):
			operands, start = append(operands, rule[start:i]), i+len("&&")
		}
	}
	return append(operands, rule[start:])
}
