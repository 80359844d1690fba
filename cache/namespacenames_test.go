// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestInvalidNamespaceNamesAreLogged(t *testing.T) {
	const message = "is not a valid namespace name"
	options := map[string]func(map[string]cache.Config) cache.Options{
		"DefaultNamespaces": func(namespaces map[string]cache.Config) cache.Options {
			return cache.Options{DefaultNamespaces: namespaces}
		},
		"ByObject.Namespaces": func(namespaces map[string]cache.Config) cache.Options {
			return cache.Options{ByObject: byConfigMap(cache.ByObject{Namespaces: namespaces})}
		},
	}
	linesFor := map[string]int{
		" b": 1, "b\n": 1, "*": 1, "a,b": 1, "B": 1, "a.b": 1, strings.Repeat("b", 64): 1,
		"b": 0, "1-b": 0, strings.Repeat("b", 63): 0, cache.AllNamespaces: 0,
	}

	for option, with := range options {
		for name, want := range linesFor {
			t.Run(fmt.Sprintf("%s/%q", option, name), func(t *testing.T) {
				within(t, func(t *testing.T) {
					log := logged()

					r := start(t, with(map[string]cache.Config{"a": {}, name: {}}), configMap("a", "one"))

					expect.Equal(t, "log lines", strings.Count(log(), message), want)
					expect.Equal(t, "log lines with the key", strings.Count(log(), fmt.Sprintf(`"option"=%q "key"=%q`, option, name)), want)
					r.wantFound("a", "one")
				})
			})
		}
	}
}
