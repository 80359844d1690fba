// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"fmt"
	"maps"
	"slices"
)

// printChanges prints one line for each key that a merge patch added, changed or removed. what is
// "label" or "annotation". Values are quoted because they can be empty or contain line breaks.
func printChanges(what string, before map[string]string, patch map[string]*string) {
	for _, key := range slices.Sorted(maps.Keys(patch)) {
		old, existed := before[key]
		switch value := patch[key]; {
		case existed && value != nil:
			fmt.Printf("  changed %s %s: %q -> %q\n", what, key, old, *value)
		case existed:
			fmt.Printf("  removed %s %s: %q -> (none)\n", what, key, old)
		case value != nil:
			fmt.Printf("  added %s %s: (none) -> %q\n", what, key, *value)
		}
	}
}
