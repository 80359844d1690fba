// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/manager"
)

// A page is in memory before its objects shrink, so it is small if they may.
func TestPagesOfTheFirstList(t *testing.T) {
	transformed := manager.Options{Cache: cache.Options{DefaultTransform: func(in any) (any, error) { return in, nil }}}
	for name, c := range map[string]struct {
		options manager.Options
		limits  []string
	}{
		"whole objects": {manager.Options{}, []string{"5000"}},
		"a transform":   {transformed, []string{"500", "500"}},
		"DisableFor":    {liveSecrets(), []string{"500", "500"}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, c.options, func(w *world) {
				w.server.RefuseInitialEvents()
				for i := range 501 {
					w.server.Put(secret(fmt.Sprint("s", i), "1"))
				}
				w.track(w.getSecret)
				w.want("at the start", "a")
				var limits []string
				for _, r := range w.server.Requests() {
					if r.Verb == servertest.List && r.Resource == "secrets" {
						limits = append(limits, r.Query.Get("limit"))
					}
				}
				if !slices.Equal(limits, c.limits) {
					w.Errorf("got lists with the limits %q, want %q", limits, c.limits)
				}
			})
		})
	}
}
