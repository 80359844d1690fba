// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Lost compares a JSON object before a round trip (sent) and after it (got). It returns one line
// for each value that is missing or changed in got. Additional fields in got are ignored.
func Lost(sent, got map[string]any) []string { return lost(sent, got, "") }

// lost compares the values at path recursively. Paths omit list indexes.
func lost(sent, got any, path string) (lines []string) {
	switch sent := sent.(type) {
	case nil: // nothing to lose
	case map[string]any:
		fields, _ := got.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(sent)) {
			lines = append(lines, lost(sent[name], fields[name], strings.TrimPrefix(path+"."+name, "."))...)
		}
	case []any:
		// Pad got with nils, so that missing items are reported as lost.
		items, _ := got.([]any)
		items = append(slices.Clip(items), make([]any, len(sent))...)
		for i := range sent {
			lines = append(lines, lost(sent[i], items[i], path)...)
		}
	default:
		if got == nil {
			return []string{path + " is lost"}
		}
		if normalize(sent) != normalize(got) {
			return []string{fmt.Sprintf("%s changed from %v to %v", path, sent, got)}
		}
	}

	// If a whole object or list is gone, report it once rather than field by field.
	if got == nil && len(lines) > 0 {
		return []string{path + " is lost"}
	}
	return slices.Compact(lines) // items of a list share their path, so lines can repeat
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
