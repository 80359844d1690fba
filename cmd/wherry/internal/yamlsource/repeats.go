// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"fmt"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"
)

// hiddenMark is a suffix that makes duplicate keys unique. The YAML library refuses to decode a
// mapping with duplicate keys, but File.replace has to decode the file to verify an edit. So all
// but the last occurrence of a key are given this suffix in the parsed nodes. The file's text is
// not affected.
const hiddenMark = "\x00"

// A Repeat is a duplicate key in a mapping. Line is where it occurs, and Again is its next
// occurrence.
type Repeat struct {
	Key         string
	Line, Again int
}

// ParseWithRepeats is like Parse, but tolerates duplicate keys, such as a git merge can leave
// behind. The last occurrence of a key wins, and is the one that edits change. The text of earlier
// occurrences is preserved, and an edit fails rather than remove one.
func ParseWithRepeats(name string, text []byte) (*File, error) {
	f, err := Parse(name, text)
	if err != nil {
		return nil, err
	}

	f.takesRepeats = true
	hideRepeats(f.documents...)
	return f, nil
}

// Repeats returns the file's duplicate keys in line order.
func (f *File) Repeats() []Repeat { return repeats(f.documents...) }

// parse parses edited text, handling duplicate keys the same way as in the original.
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

// eachRepeat calls visit with each key that recurs in the same mapping, and with its next
// occurrence. It walks each mapping backward.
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

// keepRepeats returns an error if a list item has a duplicate key, which makes it unsafe to remove.
// Duplicate keys can mean that two items have run together because the dash between them was lost.
// The caller has seen only the later values, so removing the item could delete data that it doesn't
// know about.
func (f *File) keepRepeats(item *yaml.Node) error {
	if all := repeats(item); len(all) > 0 {
		return fmt.Errorf("%w, because it would drop the first occurrence of the duplicate key %s", f.noPlace(), all[0].Key)
	}
	return nil
}
