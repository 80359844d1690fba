// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"regexp"
	"strings"
	"testing"
)

// Users read and edit the generated Makefile, so long logic belongs in the scripts in hack/make.
func TestRecipesAreShort(t *testing.T) {
	const maxLines = 15
	dir := writeProject(t, thisCheckout(t), New{Module: "a.io/a"})
	makefile := readProject(t, dir)["Makefile"]

	// The groups are a target, and the tab-indented lines below it.
	rulePattern := regexp.MustCompile(`(?m)^([\w-]+):.*\n((?:\t.*\n)+)`)
	rules := rulePattern.FindAllStringSubmatch(makefile, -1)
	if len(rules) < 10 {
		t.Fatalf("found %d recipes, want at least 10: does the pattern still match?", len(rules))
	}

	for _, rule := range rules {
		target, recipe := rule[1], rule[2]
		if lines := strings.Count(recipe, "\n"); lines > maxLines {
			t.Errorf("the recipe of %s has %d lines, want at most %d: move its logic into hack/make",
				target, lines, maxLines)
		}
	}
}
