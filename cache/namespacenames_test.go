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

// An invalid namespace name is probably a typo, such as a stray space from splitting "a, b". The
// cache logs it with the option that has it, and still serves the other namespaces.
func TestInvalidNamespaceNamesAreLogged(t *testing.T) {
	tests := map[string]struct {
		namespace    string
		wantWarnings int
	}{
		"leading space":    {namespace: " b", wantWarnings: 1},
		"trailing newline": {namespace: "b\n", wantWarnings: 1},
		"wildcard":         {namespace: "*", wantWarnings: 1},
		"unsplit list":     {namespace: "a,b", wantWarnings: 1},
		"upper case":       {namespace: "B", wantWarnings: 1},
		"dot":              {namespace: "a.b", wantWarnings: 1},
		"too long":         {namespace: strings.Repeat("b", 64), wantWarnings: 1},
		"longest allowed":  {namespace: strings.Repeat("b", 63), wantWarnings: 0},
		"single letter":    {namespace: "b", wantWarnings: 0},
		"digit and hyphen": {namespace: "1-b", wantWarnings: 0},
		"AllNamespaces":    {namespace: cache.AllNamespaces, wantWarnings: 0},
	}
	for name, tc := range tests {
		namespaces := map[string]cache.Config{"a": {}, tc.namespace: {}}
		options := map[string]cache.Options{
			"DefaultNamespaces":   {DefaultNamespaces: namespaces},
			"ByObject.Namespaces": {ByObject: forConfigMaps(cache.ByObject{Namespaces: namespaces})},
		}
		for option, opts := range options {
			runCase(t, name+" in "+option, func(t *testing.T) {
				readLog := logged()

				r := start(t, opts, configMap("a", "one"))

				warnings := strings.Count(readLog(), "is not a valid namespace name")
				expect.Equal(t, "warnings", warnings, tc.wantWarnings)
				details := fmt.Sprintf(`"option"=%q "key"=%q`, option, tc.namespace)
				expect.Equal(t, "warnings with "+details, strings.Count(readLog(), details), tc.wantWarnings)
				r.wantFound("a", "one")
			})
		}
	}
}
