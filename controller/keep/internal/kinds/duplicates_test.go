// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kinds

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// Server-side apply rejects duplicate environment variables. One may be removed only if it is set
// again before any value refers to it as $(NAME).
//
// The test compares withoutDuplicates with a simple implementation of that rule, on random lists.
// The seeds are fixed, so a failure repeats on each run.
func TestOnlyOverriddenVariablesAreRemoved(t *testing.T) {
	for seed := range uint64(2000) {
		env := randomEnv(seed)
		var want []any
		for i, variable := range env {
			if !isOverridden(jsontree.StringAt(variable, "name"), env[i+1:]) {
				want = append(want, variable)
			}
		}

		got := withoutDuplicates("env", slices.Clone(env))

		if !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d:\nenv  %v\ngot  %v\nwant %v", seed, env, got, want)
		}
	}
}

// randomEnv returns one to seven variables as decoded JSON. Their names often repeat, and their
// values mix complete and broken references.
func randomEnv(seed uint64) (env []any) {
	names := []string{"A", "B", "AB", ""}
	valuePieces := []string{"$(A)", "$(B)", "$(", ")", "$", "A", "B"}
	random := rand.New(rand.NewPCG(seed, 0))

	for range 1 + random.IntN(7) {
		value := ""
		for range random.IntN(5) {
			value += valuePieces[random.IntN(len(valuePieces))]
		}
		name := names[random.IntN(len(names))]
		env = append(env, jsontree.Object{"name": name, "value": value})
	}
	return env
}

// isOverridden reports whether the later variables set name again before they refer to it.
func isOverridden(name string, later []any) bool {
	for _, variable := range later {
		if strings.Contains(jsontree.StringAt(variable, "value"), "$("+name+")") {
			return false
		}
		if jsontree.StringAt(variable, "name") == name {
			return true
		}
	}
	return false
}
