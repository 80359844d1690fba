// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"fmt"
	"testing"

	ctrl "github.com/wherry-dev/wherry"
)

// A function that restricts the cache for one kind must keep the filters of other kinds.
func TestCacheFiltersCanBeCombined(t *testing.T) {
	oneNode := func(options *ctrl.Options) { CacheOneNode(options, "node") }

	for name, c := range map[string]struct{ first, second func(*ctrl.Options) }{
		"CacheOneNode last":       {first: CacheTLSSecrets, second: oneNode},
		"CacheTLSSecrets last":    {first: oneNode, second: CacheTLSSecrets},
		"CacheSharedSecrets last": {first: oneNode, second: CacheSharedSecrets},
	} {
		var options ctrl.Options
		c.first(&options)
		c.second(&options)

		filtered := map[string]bool{}
		for kind, entry := range options.Cache.ByObject {
			filtered[fmt.Sprintf("%T", kind)] = entry.Field != nil || entry.Label != nil
		}
		wantEqual(t, name, filtered, map[string]bool{"*v1.Pod": true, "*v1.Secret": true})
	}
}
