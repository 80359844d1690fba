// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package normalize

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Server-side apply rejects duplicate environment variables. One may be removed only if it is set
// again before any remaining value refers to it as $(NAME).
//
// The test compares withoutDuplicates with a simple implementation of that rule, on random lists.
// The seeds are fixed, so a failure repeats on each run.
func TestOnlyOverriddenVariablesAreRemoved(t *testing.T) {
	for seed := range uint64(2000) {
		env := randomEnv(seed)
		var want []any
		for _, variable := range slices.Backward(env) {
			if !isOverridden(jsontree.StringAt(variable, "name"), want) {
				want = slices.Insert(want, 0, variable)
			}
		}

		got := withoutDuplicates("env", slices.Clone(env))

		if !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d:\nenv  %v\ngot  %v\nwant %v", seed, env, got, want)
		}
	}
}

// A definition must stay while a remaining value refers to it, but a value that is itself removed
// keeps nothing alive.
func TestReferencesKeepTheirDefinitions(t *testing.T) {
	tests := map[string]struct{ env, want string }{
		"the value that refers to it is overridden too": {
			env:  "HOST=a URL=$(HOST)/ HOST=b URL=$(HOST)/x",
			want: "HOST=b URL=$(HOST)/x",
		},
		"the value that refers to it remains": {
			env:  "HOST=a URL=$(HOST)/ HOST=b",
			want: "HOST=a URL=$(HOST)/ HOST=b",
		},
		"the value that refers to it is needed by a third": {
			env:  "HOST=a URL=$(HOST)/ LINK=$(URL) HOST=b URL=c",
			want: "HOST=a URL=$(HOST)/ LINK=$(URL) HOST=b URL=c",
		},
		"only one of two values that refer to it is overridden": {
			env:  "HOST=a PING=$(HOST) URL=$(HOST)/ HOST=b URL=c",
			want: "HOST=a PING=$(HOST) HOST=b URL=c",
		},
		"a variable extends itself": {
			env:  "PATH=a PATH=b PATH=$(PATH):c",
			want: "PATH=b PATH=$(PATH):c",
		},
		"an extended variable is overridden": {
			env:  "PATH=a PATH=$(PATH):b PATH=c",
			want: "PATH=c",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := withoutDuplicates("env", parseEnv(test.env))

			expect.Equal(t, "variables", got, parseEnv(test.want))
		})
	}
}

// parseEnv converts text such as "A=1 B=2" into variables as decoded JSON.
func parseEnv(text string) (env []any) {
	for variable := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(variable, "=")
		env = append(env, jsontree.Object{"name": name, "value": value})
	}
	return env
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
