// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package jsontree

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

func decode(t *testing.T, text string) (tree any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &tree); err != nil {
		t.Fatal(err)
	}
	return tree
}

// A value's counterpart is the one in the same place, even if another value has the same path.
func TestWalkPairsValuesByPlace(t *testing.T) {
	for name, tc := range map[string]struct {
		tree, other string
		want        []string
	}{
		"fields":        {`{"b": 1, "a": 2}`, `{"a": 3, "c": 4}`, []string{".a 2 3", ".b 1 <nil>"}},
		"shorter list":  {`{"a": [1, 2]}`, `{"a": [3]}`, []string{".a[0] 1 3", ".a[1] 2 <nil>"}},
		"another type":  {`{"a": [1]}`, `{"a": {"0": 1}}`, []string{".a[0] 1 <nil>"}},
		"null":          {`{"a": null}`, `{"a": 1}`, nil},
		"dots in a key": {`{"a": {"b": 1}, "a.b": 2}`, `{"a": {"b": 3}, "a.b": 4}`, []string{".a.b 1 3", ".a.b 2 4"}},
	} {
		var got []string
		Walk(decode(t, tc.tree), decode(t, tc.other), ByPosition, func(path string, value, counterpart any) bool {
			if IsScalar(value) {
				got = append(got, fmt.Sprintf("%s %v %v", path, value, counterpart))
			}
			return true
		})
		expect.Equal(t, name, got, tc.want)
	}
}

// Added, changed and removed scalars are differences. Nulls, empty objects and skipped paths aren't.
func TestDifferences(t *testing.T) {
	flatten := func(text string) map[string]string {
		isStatus := func(path string) bool { return path == ".status" }
		return Flatten(decode(t, text), ByPosition, isStatus, func(_ string, scalar any) string { return fmt.Sprintf("%#v", scalar) })
	}
	before := flatten(`{"same": 1, "changed": [80], "removed": "", "null": null, "status": {"a": 1}}`)
	after := flatten(`{"same": 1, "changed": ["80"], "added": false, "empty": {}, "status": {"a": 2}}`)

	expect.Equal(t, "differences", Differences(before, after), []string{".added", ".changed[0]", ".removed"})
}
