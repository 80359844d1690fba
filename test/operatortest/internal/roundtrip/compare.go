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

// Lost returns a line for each value of the JSON object sent that got lacks or has changed. got may have more.
func Lost(sent, got map[string]any) []string { return lost(sent, got, "") }

func lost(sent, got any, path string) (lines []string) {
	switch sent := sent.(type) {
	case nil:
	case map[string]any:
		fields, _ := got.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(sent)) {
			lines = append(lines, lost(sent[name], fields[name], strings.TrimPrefix(path+"."+name, "."))...)
		}
	case []any:
		items, _ := got.([]any)
		items = append(slices.Clip(items), make([]any, len(sent))...)
		for i := range sent {
			lines = append(lines, lost(sent[i], items[i], path)...)
		}
	default:
		if got == nil {
			return []string{path + " is lost"}
		}
		if plain(sent) != plain(got) {
			return []string{fmt.Sprintf("%s was %v, and is %v", path, sent, got)}
		}
	}
	// A whole part that is gone gets one line.
	if got == nil && len(lines) > 0 {
		return []string{path + " is lost"}
	}
	return slices.Compact(lines)
}

// plain returns the same text for a number and the quantity that it becomes, and for a time with and without its fraction.
func plain(value any) string {
	text := fmt.Sprint(value)
	if when, err := time.Parse(time.RFC3339, text); err == nil {
		return when.UTC().String()
	}
	return text
}
