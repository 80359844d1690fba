// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package spelling

import (
	_ "embed"
	"maps"
	"slices"
	"strings"
)

// knownFile holds the version of controller-gen that the scaffold uses, followed by a line for each
// marker with its name and the places where it works. TestKnownMarkers in test/release checks the
// file against controller-gen.
//
//go:embed known.txt
var knownFile string

var (
	version, placesOf = parseKnown()
	known             = slices.Sorted(maps.Keys(placesOf))
)

func parseKnown() (version string, places map[string][]string) {
	version, markers, _ := strings.Cut(knownFile, "\n")

	places = map[string][]string{}
	for line := range strings.Lines(markers) {
		words := strings.Fields(line)
		places[words[0]] = words[1:]
	}
	return strings.TrimSpace(version), places
}

// A Marker is a correctly spelt marker of controller-gen.
type Marker struct {
	Name   string   // without the plus
	Value  string   // the value or the arguments, as they were written
	Places []string // where it works: "field", "type", "kind" or "package"
}

// ParseMarker returns the marker in a comment, and whether there is one.
func ParseMarker(comment string) (Marker, bool) {
	text, hasPlus := strings.CutPrefix(strings.TrimSpace(strings.TrimPrefix(comment, "//")), "+")
	if !hasPlus {
		return Marker{}, false
	}

	for _, name := range readingsOf(text) {
		if places, ok := placesOf[name]; ok {
			return Marker{Name: name, Value: strings.TrimLeft(text[len(name):], ":= "), Places: places}, true
		}
	}
	return Marker{}, false
}

// readingsOf returns the names that controller-gen might read from the text of a marker. The syntax
// is ambiguous: a:b:c=1 is either the marker a:b:c, or the marker a:b with the argument c.
func readingsOf(marker string) []string {
	name, _, hasValue := strings.Cut(marker, "=")
	if parent, _, found := strings.CutLast(name, ":"); hasValue && found {
		return []string{name, parent}
	}
	return []string{name}
}
