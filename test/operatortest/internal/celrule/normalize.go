// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package celrule

import (
	"regexp"
	"slices"
	"strings"
)

var (
	stringLiteral = regexp.MustCompile(`'(\\.|[^'\\])*'|"(\\.|[^"\\])*"`)
	indexOrValue  = regexp.MustCompile(`\b(\[[^]]*\])+|\.orValue\([^()]*\)`)
	methodCall    = regexp.MustCompile(`\.\w+\(`)

	// listMacro matches "self.items.all(item,", and captures the list and the item's variable.
	listMacro = regexp.MustCompile(`([\w.]+)\.(?:all|exists|exists_one|filter)\( ?(?:\w+ ?, ?)?(\w+) ?,`)
)

// normalize puts a rule on one line, empties its strings, and writes each field as a plain path.
// For example, "self.?items.all(i, i.n > 0)" becomes "( self.items.n > 0)".
func normalize(rule string) string {
	rule = stringLiteral.ReplaceAllString(strings.Join(strings.Fields(rule), " "), "''")
	rule = indexOrValue.ReplaceAllString(strings.ReplaceAll(rule, ".?", "."), "")

	// Work backwards, because a later macro can use or shadow an earlier one's variable.
	for _, macro := range slices.Backward(listMacro.FindAllStringSubmatchIndex(rule, -1)) {
		before, after := rule[:macro[0]], rule[macro[1]:]
		list, variable := rule[macro[2]:macro[3]], rule[macro[4]:macro[5]]
		uses := regexp.MustCompile(`(^|[^\w.])` + variable + `\b`)
		rule = before + "(" + uses.ReplaceAllString(after, "${1}"+list)
	}

	return methodCall.ReplaceAllString(rule, "(")
}
