// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"fmt"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"
)

// hiddenMark is appended to a key that a later one hides. The library decodes no mapping that has a
// key twice, so it could not check an edit otherwise.
const hiddenMark = "\x00"

// A Repeat is a key that a mapping has again in a later line.
type Repeat struct {
	Key         string
	Line, Again int
}

// ParseWithRepeats is Parse for a file whose readers take the last of equal keys. Edits do that
// too. They keep the text of the other keys, and fail rather than remove one.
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

// parse reads an edited text in the way in which the file was read.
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

// hideRepeats gives every key but the last of equal ones a name of its own.
func hideRepeats(nodes ...*yaml.Node) {
	eachRepeat(nodes, func(earlier, later *yaml.Node) { earlier.Tag, earlier.Value = "!!str", later.Value+hiddenMark })
}

// eachRepeat visits each key that its mapping has again, with the next such key, from the end.
func eachRepeat(nodes []*yaml.Node, visit func(earlier, later *yaml.Node)) {
	for node := range descendants(nodes...) {
		if node.Kind != yaml.MappingNode {
			continue
		}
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

func keyText(key *yaml.Node) string { return strings.TrimRight(key.Value, hiddenMark) }

// keepRepeats returns an error if an item that is to be removed has a key twice. Nobody has read
// the first value, which may belong to an item that has lost its dash.
func (f *File) keepRepeats(item *yaml.Node) error {
	if all := repeats(item); len(all) > 0 {
		return fmt.Errorf("%w, because it would drop the first of two keys %s", f.noPlace(), all[0].Key)
	}
	return nil
}
