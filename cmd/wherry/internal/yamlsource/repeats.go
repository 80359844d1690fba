// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"fmt"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"
)

// hiddenMark is appended to a key that a later duplicate overrides, in the parsed nodes only. The
// YAML library does not decode a mapping with duplicate keys, so File.replace could not verify an
// edit otherwise.
const hiddenMark = "\x00"

// A Repeat is a duplicate key in a mapping. It occurs on Line, and next on the line Again.
type Repeat struct {
	Key         string
	Line, Again int
}

// ParseWithRepeats is like Parse for a file that may have duplicate keys, of which the last one
// counts. Edits apply to that last key. They keep the text of the earlier ones, and fail rather
// than remove one.
func ParseWithRepeats(name string, text []byte) (*File, error) {
	f, err := Parse(name, text)
	if err != nil {
		return nil, err
	}

	f.takesRepeats = true
	hideRepeats(f.documents...)
	return f, nil
}

// Repeats returns the repeated keys of a file, in the order of their lines.
func (f *File) Repeats() []Repeat { return repeats(f.documents...) }

// parse parses an edited text, and treats duplicate keys in the same way as for the original.
func (f *File) parse(text string) ([]*yaml.Node, error) {
	documents, err := parse(text)
	if f.takesRepeats {
		hideRepeats(documents...)
	}
	return documents, err
}

func repeats(nodes ...*yaml.Node) (all []Repeat) {
	eachRepeat(nodes, func(earlier, later *yaml.Node) {
		all = append(all, Repeat{Key: keyText(earlier), Line: earlier.Line, Again: later.Line})
	})
	sort.SliceStable(all, func(i, j int) bool { return all[i].Line < all[j].Line })
	return all
}

// hideRepeats makes duplicate keys unique. The last one keeps its name, and each earlier one gets
// one more hiddenMark than its successor.
func hideRepeats(nodes ...*yaml.Node) {
	eachRepeat(nodes, func(earlier, later *yaml.Node) { earlier.Tag, earlier.Value = "!!str", later.Value+hiddenMark })
}

// eachRepeat calls visit for each key that occurs again in the same mapping, together with that
// next occurrence. It goes through each mapping from the end.
func eachRepeat(nodes []*yaml.Node, visit func(earlier, later *yaml.Node)) {
	for node := range descendants(nodes...) {
		if node.Kind != yaml.MappingNode {
			continue
		}

		// The Content of a mapping alternates between keys and values.
		next := map[string]*yaml.Node{}
		for i := len(node.Content) - 2; i >= 0; i -= 2 {
			key := node.Content[i]
			if later := next[keyText(key)]; later != nil {
				visit(key, later)
			}
			next[keyText(key)] = key
		}
	}
}

// keyText returns a key as it is written in the file, without any hiddenMark.
func keyText(key *yaml.Node) string { return strings.TrimRight(key.Value, hiddenMark) }

// keepRepeats guards the removal of a list item: it returns an error if item has a duplicate key.
// The overridden value was never read, and may belong to another item that was merged with this one
// when a dash got lost.
func (f *File) keepRepeats(item *yaml.Node) error {
	if all := repeats(item); len(all) > 0 {
		return fmt.Errorf("%w, because it would drop the first occurrence of the duplicate key %s", f.noPlace(), all[0].Key)
	}
	return nil
}
