// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/internal/jsontree"
)

// Lost compares a JSON object before a round trip (sent) and after it (got). It returns one line
// for each value that is missing or changed in got. Additional fields in got are ignored.
// Paths omit list indexes.
func Lost(sent, got map[string]any) (lines []string) {
	jsontree.Walk(sent, got, jsontree.ByPosition, func(path string, before, after any) bool {
		path = strings.TrimPrefix(jsontree.WithoutIndexes(path), ".")
		switch {
		case after == nil && hasScalar(before):
			lines = append(lines, path+" is lost")
		case jsontree.IsScalar(before) && normalize(before) != normalize(after):
			lines = append(lines, fmt.Sprintf("%s changed from %v to %v", path, before, after))
		}

		// If a whole object or list is gone, report it once rather than field by field.
		return after != nil
	})
	return slices.Compact(lines) // items of a list share their path, so lines can repeat
}

// hasScalar reports whether tree has anything to lose, unlike an empty object or list.
func hasScalar(tree any) (found bool) {
	jsontree.Walk(tree, nil, jsontree.ByPosition, func(_ string, value, _ any) bool {
		found = found || jsontree.IsScalar(value)
		return !found
	})
	return found
}

// normalize formats a scalar so that equivalent values compare equal. For example, the number 3
// comes back from a Quantity field as the string "3", and a timestamp may come back without its
// fractional zeros.
func normalize(value any) string {
	text := fmt.Sprint(value)
	if timestamp, err := time.Parse(time.RFC3339, text); err == nil {
		return timestamp.UTC().String()
	}
	return text
}
