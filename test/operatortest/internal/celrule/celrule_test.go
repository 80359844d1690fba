// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package celrule

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A rule that may forbid the zero must prevent a false alarm, and a harmless one must hide nothing.
func TestRuleOnTheField(t *testing.T) {
	for rule, want := range map[string]bool{
		"self":                   true,
		"self % 2 == 1":          true,
		"self > 0 && self < 10":  true,
		"self >= 0 && self < 10": false,
		"self <= 10":             false,
		"self == oldSelf":        false,

		"self < 0":             true,
		"self<0.0":             true,
		"self < .00":           true,
		"self <= -1":           true,
		"self < 5 && self < 0": true,
		"self <= 0":            false,
		"self < 0.01":          false,
		"self < 100":           false,
	} {
		expect.Equal(t, rule, MayForbidZero(rule), want)
	}
}

// The same holds for the rule of an enclosing object. The field is named n.
func TestRuleOnAnEnclosingObject(t *testing.T) {
	isN := func(path string) bool { return strings.HasSuffix(path, ".n") }
	for rule, want := range map[string]bool{
		"self.n && size(self.a) > 0":   true,
		"self.n && self.a || self.b":   false,
		"self.n < 0":                   true,
		"!has(self.n) || self.n < 0":   true,
		"self.n > 0":                   true,
		"self.n > 0 && self.limit > 0": true,
		"!has(self.a) || self.a.n":     true,
		"self.items.all(item, item.n)": true,
		"!has(self.n) || self.n <= 10": false,
		"!has(self.other) || self.n":   false,
		"self.n || has(self.backup)":   false,
		"self.n <= self.limit":         false,
		"!(self.n && self.other)":      false,
		"self.a.n || self.b.n":         false,
		"self.limit > 0":               false,
	} {
		expect.Equal(t, rule, MayForbidZeroIn(rule, isN), want)
	}
}

// A condition counts for the field that it reads, however the rule reaches that field. Here, the
// field is n in the object, list or map a.
func TestRuleOnANestedField(t *testing.T) {
	tests := []struct {
		name, rule string
		want       bool
	}{
		{name: "two conditions for each item", rule: "self.a.all(i, i.n > 0 && i.name != '')", want: true},
		{name: "negative in each item", rule: "self.a.all(i, i.n < 0)", want: true},
		{name: "map", rule: "self.a.all(k, self.a[k].n > 0)", want: true},
		{name: "key and value", rule: "self.a.all(k, v, v.n > 0)", want: true},
		{name: "nested lists", rule: "self.all(i, i.a.all(j, j.n > 0))", want: true},
		{name: "variable used twice", rule: "self.b.all(i, i.n > 0) && self.a.all(i, i.n > 0)", want: true},
		{name: "no item with 0", rule: "!self.a.exists(i, i.n == 0)", want: true},
		{name: "empty selection", rule: "self.a.filter(i, i.n < 1).size() == 0", want: true},
		{name: "empty list", rule: "self.a.size() == 0 || self.a.all(i, i.n > 0)", want: true},
		{name: "conditional", rule: "has(self.a) ? self.a.n > 0 && self.a.b > 0 : true", want: true},
		{name: "negated conditional", rule: "!has(self.a) ? true : self.a.n > 0 && self.a.b > 0", want: true},
		{name: "optional", rule: "self.?a.n.orValue(1) > 0", want: true},
		{name: "parentheses", rule: "!has(self.a) || (self.a.n > 0 && self.a.b > 0)", want: true},
		{name: "two guards", rule: "(!has(self.a) || self.a.n > 0) && (!has(self.b) || self.b > 0)", want: true},
		{name: "parenthesis in a string", rule: "self.s.matches('^[^(]*$') && self.a.n > 0", want: true},
		{name: "several lines", rule: "!has(self.a) ||\n  self.a.n > 0\n", want: true},

		{name: "required", rule: "has(self.a.n) && self.a.n <= self.limit"},
		{name: "another list", rule: "self.b.all(i, i.n > 0)"},
		{name: "upper bound for each item", rule: "self.a.all(i, i.n <= 10)"},
		{name: "conditional upper bound", rule: "has(self.a) ? self.a.n <= 10 : true"},
		{name: "optional upper bound", rule: "self.?a.n.orValue(1) <= 10"},
		{name: "alternatives in parentheses", rule: "(self.a.n && self.b) || (self.c && self.d)"},
		{name: "path in a string", rule: "self != 'self.a.n'"},
		{name: "incomplete", rule: "(self.b &&"},
		{name: "empty"},
	}
	for _, test := range tests {
		got := MayForbidZeroIn(test.rule, func(path string) bool { return path == "self.a.n" })

		expect.Equal(t, test.name, got, test.want)
	}
}
