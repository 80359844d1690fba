// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"fmt"
	"slices"
	"strings"
)

// How much of a list is shown until the reader opens the rest.
const (
	shownFields = 2
	shownNames  = 3
)

// causeLines describes the causes of a run of the named object. Causes that differ only in their
// objects share a line. editLines are the indexes of the lines that describe an edit.
func causeLines(causes []Cause, object string) (lines []string, editLines []int) {
	var position int
	groups := grouped(causes, func(c Cause) string {
		position++
		if c.Object == object || c.Object == "" {
			return fmt.Sprint(position) // it has no name to list, so it stays alone
		}
		c.Object = ""
		return fmt.Sprint(c)
	})

	for _, group := range groups {
		var names []string
		for _, c := range group {
			names = append(names, shortName(c.Object, object))
		}

		c := group[0].inPlainWords()
		if c.Edit {
			editLines = append(editLines, len(lines))
		}
		lines = append(lines, plain(c.text(names, object)))
		if len(names) > shownNames {
			lines = append(lines, foldedList(names[shownNames:], "object"))
		}
		if len(c.Fields) > shownFields {
			lines = append(lines, foldedList(c.Fields[shownFields:], "field"))
		}
		if c.DroppedFields > 0 {
			lines = append(lines, "and "+counted(c.DroppedFields, "dropped field"))
		}
	}
	return lines, editLines
}

// inPlainWords returns c. If c is the update that starts a deletion, the event says so instead of
// the fields.
func (c Cause) inPlainWords() Cause {
	if slices.Contains(c.Fields, DeletionTimestamp) {
		c.Event = "deletion requested for"
		c.Fields = slices.DeleteFunc(slices.Clone(c.Fields), func(path string) bool {
			return path == DeletionTimestamp || path == DeletionGracePeriod
		})
	}
	return c
}

// text describes c, which stands for the same event of each of the names.
func (c *Cause) text(names []string, object string) string {
	if c.Event == "others" {
		return "and " + counted(c.Count, "dropped event")
	}

	out := c.Event + " " + subject(c.Kind, c.Object, object, strings.Join(names[:min(shownNames, len(names))], ", "))
	if len(c.Fields) > 0 {
		out += ": " + strings.Join(c.Fields[:min(shownFields, len(c.Fields))], ", ")
	}
	switch {
	case c.Own > 0 && c.Own == c.Count:
		out += " (own write)"
	case c.Own > 0:
		out += " (own write and others)"
	case c.By != "":
		out += " (by controller " + c.By + ")"
	}

	out = strings.TrimSpace(out) + times(c.Count)
	if c.Count > 1 && len(names) > 1 {
		out += " each"
	}
	return out
}

// writeLines describes the writes of a run of the named object. Of many writes that differ only in
// their objects, the first ones get a line each.
func writeLines(writes []Write, object string) (lines []string) {
	groups := grouped(writes, func(w Write) Write {
		if w.Object != "" {
			w.Object, w.Count = "named", 0
		}
		return w
	})

	for _, group := range groups {
		var rest []string
		for i, w := range group {
			if i < shownNames {
				lines = append(lines, plain(w.text(object)))
			} else {
				rest = append(rest, shortName(w.Object, object)+times(w.Count))
			}
		}
		if len(rest) > 0 {
			lines = append(lines, foldedList(rest, "object"))
		}
	}
	return lines
}

func (w *Write) text(object string) string {
	kind := strings.TrimSuffix(w.Kind+"/"+w.SubResource, "/")
	verb := w.Verb
	if w.Created {
		verb = "created"
	}
	line := verb + " " + subject(kind, w.Object, object, shortName(w.Object, object))
	return strings.TrimSuffix(line+": "+w.Error, ": ") + times(w.Count)
}

// grouped divides items by their keys. The groups are in the order of their first items.
func grouped[T any, K comparable](items []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		k := key(item)
		if _, known := index[k]; !known {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

// subject returns what an event or a write is about: a kind, followed by the label of its name
// unless that is the name of the object on the page.
func subject(kind, name, object, label string) string {
	hasNoObject := name == "" && kind == ""
	switch {
	case name == object || hasNoObject:
		return kind
	case name == "":
		return "other " + kind + " (names dropped)"
	}
	return strings.TrimSpace(kind + " " + label)
}

// shortName leaves out the namespace of a name if the object on the page has the same one.
func shortName(name, object string) string {
	namespace, _, _ := strings.Cut(object, "/")
	return strings.TrimPrefix(name, namespace+"/")
}

// foldedList returns a line that counts the rest of a list, and has its items behind a fold.
func foldedList(items []string, noun string) string {
	return "and " + counted(len(items), "more "+noun) + fold + plain(strings.Join(items, ", "))
}

func times(n int) string {
	if n < 2 {
		return ""
	}
	return fmt.Sprintf(" ×%d", n)
}
