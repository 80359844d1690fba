// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// reporterWithCache is a controller whose cache contains only the object x/web.
type reporterWithCache struct{ reporter }

// AbsenceCheck returns a function that tells the page whether an object is missing from the cache.
func (*reporterWithCache) AbsenceCheck() func(types.NamespacedName) bool {
	return func(name types.NamespacedName) bool { return name.String() != "x/web" }
}

// The history of an object outlives the object. Both the controller's page and the object's own
// page mark it as deleted once it has left the cache.
func TestOnlyKeysOfMissingObjectsAreShownAsDeleted(t *testing.T) {
	tests := map[string]struct {
		key         string
		wantDeleted bool
	}{
		"cached object":                   {key: "x/web", wantDeleted: false},
		"missing object":                  {key: "x/gone", wantDeleted: true},
		"missing cluster-scoped object":   {key: "gone", wantDeleted: true},
		"custom key that names no object": {key: "east/x/web", wantDeleted: false},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			object := debugpage.Object{Name: tc.key, Runs: []debugpage.Run{successfulRun()}}
			state := debugpage.Controller{Name: "a", Workers: 1, Objects: []debugpage.Object{object}}
			page := newPage(debugpage.Process{})
			page.Show(&reporterWithCache{reporter{state: state}}, true)

			for _, path := range []string{state.Name, state.Name + "/" + tc.key} {
				pageText := words(page, path)

				contains(t, pageText, tc.key)
				if got := strings.Contains(pageText, "deleted"); got != tc.wantDeleted {
					t.Errorf("page %s says deleted: %t, want %t:\n%s", path, got, tc.wantDeleted, pageText)
				}
			}
		})
	}
}
