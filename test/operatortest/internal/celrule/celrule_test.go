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
