// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package celrule guesses from the text of a CEL validation rule whether it forbids false or 0.
// CheckConversion uses this to avoid testing values that no user could write. The package does not
// evaluate rules, because that would make every project depend on CEL.
package celrule

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// guards match the idioms that make a condition apply only if a field is present, such as
	// "!has(self.a) || self.a > 0". Each captures the field and the condition.
	guards = []*regexp.Regexp{
		regexp.MustCompile(`^!has\(([\w.]+)\) ?\|\|(.*)$`),
		regexp.MustCompile(`^!has\(([\w.]+)\) ?\? ?true ?:(.*)$`),
		regexp.MustCompile(`^has\(([\w.]+)\) ?\?(.*): ?true$`),
	}

	// selection matches a path such as self.a.b.
	selection = regexp.MustCompile(`\b[a-zA-Z]\w*(\.\w+)+`)

	// equation matches a comparison with == or != that is not one of several alternatives.
	equation = regexp.MustCompile(`^[^|?]*[=!]=[^|?]*$`)

	// allowsZero matches conditions such as "self <= 10", "self.a >= 0" and "has(self.a)". The
	// number after < needs a digit other than 0, because "self < 0" forbids 0.
	allowsZero = regexp.MustCompile(`^([\w.]+ ?(<= ?[\d.]+|< ?[0.]*[1-9][\d.]*|>= ?0(\.0)?)|has\([\w.]+\))$`)
)

// MayForbidZero reports whether a rule on a Boolean or a number may forbid false or 0.
func MayForbidZero(rule string) bool { return len(restrictions(rule)) > 0 }

// MayForbidZeroIn is like MayForbidZero, but for a rule on an object that encloses the field.
// isField reports whether a path in the rule, such as "self.a.b", refers to that field. Paths have
// no list indexes or map keys.
//
// Only conditions on that field alone count, because a condition that relates several fields
// usually allows false or 0 in some objects.
func MayForbidZeroIn(rule string, isField func(path string) bool) bool {
	return slices.ContainsFunc(restrictions(rule), func(condition string) bool {
		path, ok := onlyField(condition)
		return ok && isField(path)
	})
}

// Involves is like MayForbidZeroIn, but also counts a condition that relates several fields.
func Involves(rule string, isField func(path string) bool) bool {
	for _, condition := range restrictions(rule) {
		if reads(condition, isField) {
			return true
		}
	}
	return false
}

// Equates reports whether the rule ties two fields together with == or !=, as in "self.tls ==
// has(self.secret)". isField and isOther recognize the paths of the two fields.
func Equates(rule string, isField, isOther func(path string) bool) bool {
	for _, condition := range restrictions(rule) {
		isEquation := equation.MatchString(blankParentheses(condition))
		if isEquation && reads(condition, isField) && reads(condition, isOther) {
			return true
		}
	}
	return false
}

// reads reports whether condition contains a path for which isField returns true.
func reads(condition string, isField func(path string) bool) bool {
	paths := selection.FindAllString(condition, -1)
	return slices.ContainsFunc(paths, isField)
}

// onlyField returns a field's path if condition reads nothing but that field and its ancestors.
func onlyField(condition string) (string, bool) {
	paths := selection.FindAllString(condition, -1)
	if len(paths) == 0 {
		return "", false
	}

	innermost := slices.Max(paths) // a path sorts after those that enclose it
	isOther := func(path string) bool { return !strings.HasPrefix(innermost+".", path+".") }
	return innermost, !slices.ContainsFunc(paths, isOther)
}

// restrictions returns the conditions that a rule imposes on a new object, except for those that
// clearly allow 0.
func restrictions(rule string) []string {
	if strings.Contains(rule, "oldSelf") {
		return nil // such a rule only restricts updates
	}
	return slices.DeleteFunc(conditions(normalize(rule)), allowsZero.MatchString)
}

// conditions splits an expression into parts that must all be true, and drops their guards.
func conditions(expression string) []string {
	expression = strings.TrimSpace(expression)
	for _, guard := range guards {
		if m := guard.FindStringSubmatch(expression); m != nil && strings.Contains(m[2], m[1]) {
			return conditions(m[2])
		}
	}

	outer := blankParentheses(expression)
	if strings.ReplaceAll(outer, " ", "") == "()" {
		return conditions(expression[1 : len(expression)-1])
	}
	if i := strings.Index(outer, "&&"); i >= 0 && !strings.ContainsAny(outer, "|?") {
		return append(conditions(expression[:i]), conditions(expression[i+len("&&"):])...)
	}
	return []string{expression}
}

// blankParentheses replaces each byte between parentheses with a space.
func blankParentheses(expression string) string {
	text, depth := []byte(expression), 0
	for i, char := range text {
		if char == ')' {
			depth--
		}
		if depth > 0 {
			text[i] = ' '
		}
		if char == '(' {
			depth++
		}
	}
	return string(text)
}
