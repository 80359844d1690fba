// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"regexp"
	"strings"
	"testing"
)

func TestRecipesAreShort(t *testing.T) {
	const limit = 15
	makefile := contents(t, written(t, checkout(t), New{Module: "a.io/a"}))["Makefile"]

	rules := regexp.MustCompile(`(?m)^([\w-]+):.*\n((?:\t.*\n)+)`).FindAllStringSubmatch(makefile, -1)
	if len(rules) < 10 {
		t.Fatalf("found %d recipes, want at least 10", len(rules))
	}
	for _, rule := range rules {
		if lines := strings.Count(rule[2], "\n"); lines > limit {
			t.Errorf("the recipe of %s has %d lines, want at most %d: move its logic into hack/make", rule[1], lines, limit)
		}
	}
}
