// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"encoding/json"
	"slices"
)

const (
	// noItem is the old index of an item that is new.
	noItem = -1
	// maxSearchedLists is the number of lists in each other in which moved items are
	// searched by content. Each of them reads all values below it.
	maxSearchedLists = 8
)

// matchItems returns, for each item of after, its index in before or noItem. An
// item is recognized by its content, else by its name, else by its position.
func matchItems(before, after []any, lists int) []int {
	m := newMatching(before, after)
	if lists < maxSearchedLists && len(before) > 0 && len(before)+len(after) > 2 {
		m.byKey(contentOf)
		if len(before) == len(after) && slices.Contains(m.old, noItem) {
			// Items were probably changed in place. One that equals another old item does so by chance.
			m = newMatching(before, after)
		}
	}
	m.byKey(nameOf)
	m.byPosition()
	return m.old
}

// matching pairs the items of two lists.
type matching struct {
	before, after []any
	old           []int  // by index in after
	taken         []bool // by index in before
}

func newMatching(before, after []any) *matching {
	return &matching{before: before, after: after, old: slices.Repeat([]int{noItem}, len(after)), taken: make([]bool, len(before))}
}

func (m *matching) pair(now, old int) { m.old[now], m.taken[old] = old, true }

// byKey pairs free items that have the same key, unless it is empty. Of several
// with one key, those at the same index are paired first, then the others in
// their order.
func (m *matching) byKey(keyOf func(any) string) {
	keys := make([]string, len(m.after))
	for i, item := range m.after {
		if m.old[i] == noItem {
			keys[i] = keyOf(item)
		}
	}

	// An item that has kept its place must not be taken by an earlier one with the same key.
	free := map[string][]int{}
	for i, item := range m.before {
		if m.taken[i] {
			continue
		}
		switch key := keyOf(item); {
		case key == "":
		case i < len(keys) && keys[i] == key:
			m.pair(i, i)
		default:
			free[key] = append(free[key], i)
		}
	}

	for i, key := range keys {
		if candidates := free[key]; m.old[i] == noItem && len(candidates) > 0 {
			m.pair(i, candidates[0])
			free[key] = candidates[1:]
		}
	}
}

// byPosition pairs each free item with the old item that followed its
// predecessor, if that is free too.
func (m *matching) byPosition() {
	next := 0
	for i := range m.after {
		if m.old[i] == noItem && next < len(m.before) && !m.taken[next] {
			m.pair(i, next)
		}
		if m.old[i] != noItem {
			next = m.old[i] + 1
		}
	}
}

func contentOf(item any) string {
	text, _ := json.Marshal(item) // cannot fail for a value that was decoded from JSON
	return string(text)
}

// nameOf returns the name of a list item, such as a container, or "".
func nameOf(item any) string {
	object, _ := item.(map[string]any)
	name, _ := object["name"].(string)
	return name
}
