// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A List is a top-level field of a document that holds a list. The field may be empty or missing.
//
// The methods take an item as a one-element list with its dash, such as "- name: a\n". They write
// it in the style of the existing list: block style (with dashes) or flow style (in brackets).
type List struct {
	file     *File
	document int // an index into file.documents
	key      string
}

// List returns the list under key in the first document.
func (f *File) List(key string) List { return List{file: f, key: key} }

func (l List) position() position { return l.file.find(position{l.document}, l.key) }

func (l List) items() []*yaml.Node {
	if len(l.file.documents) == 0 {
		return nil
	}
	list := valueOf(l.file.documents[l.document], l.key)
	if list.Kind != yaml.SequenceNode {
		return nil
	}
	return list.Content
}

// Insert inserts item at index, creating the list's field if it is missing.
func (l List) Insert(index int, item string) error {
	node, err := parseItem(item)
	if err != nil {
		return err
	}

	// Add the field if it is missing, unless the list inherits items through a YAML merge key (<<). A
	// new field would override those items.
	if l.position() == nil && len(l.items()) == 0 {
		err = l.file.addField(l.key, "")
	}
	pos := l.position()
	if err != nil || pos == nil || index > len(l.items()) {
		return l.file.noPlace()
	}

	var newText string
	switch text, list := source(l.file.text), pos.in(l.file.documents); {
	case isNull(list):
		newText = l.withFirstItem(list, item, node)
	case list.Kind != yaml.SequenceNode:
		return l.file.noPlace()
	case isFlow(list):
		edited, ok := insertInBrackets(text, list, index, inFlowStyle(node))
		if !ok {
			return l.file.noPlace()
		}
		newText = edited
	case index == 0:
		first, _ := text.itemLines(list.Content[0])
		newText = text.withLines(text.lineStart(first), indented(item, text.indent(first)))
	default:
		first, last := text.itemLines(list.Content[index-1])
		newText = text.withLines(text.lineStart(last+1), indented(item, text.indent(first)))
	}

	return l.file.replace(newText, func(stream *yaml.Node) {
		list := pos.in(stream.Content)
		*list = yaml.Node{Kind: yaml.SequenceNode, Content: slices.Insert(list.Content, index, node)}
	})
}

func parseItem(item string) (*yaml.Node, error) {
	documents, err := parse(item)
	if err != nil || len(documents) != 1 || documents[0].Kind != yaml.SequenceNode || len(documents[0].Content) != 1 {
		return nil, fmt.Errorf("%q is not a single list item", item)
	}
	return documents[0].Content[0], nil
}

// withFirstItem returns the file's text with item as the only element of a field that has no value
// yet. null is the field's current value, and node is the parsed item.
func (l List) withFirstItem(null *yaml.Node, item string, node *yaml.Node) string {
	text, root, pos := source(l.file.text), l.file.documents[l.document], l.position()
	key := root.Content[pos[len(pos)-1]-1] // a key directly precedes its value
	flowList := "[" + inFlowStyle(node) + "]"

	// An explicit null or ~ is replaced with [item].
	if null.Value != "" {
		start := text.offset(null)
		beforeNull := string(text[:start])
		afterNull := strings.TrimPrefix(string(text[start:]), null.Value)
		return beforeNull + flowList + afterNull
	}

	// Inside braces, only flow style is allowed.
	if isFlow(root) {
		start := text.offset(key)
		beforeKey := string(text[:start])
		keyText, afterColon, _ := strings.Cut(string(text[start:]), ":")
		return beforeKey + keyText + ": " + flowList + strings.TrimLeft(afterColon, " ")
	}

	// Otherwise use block style, indented like the document's other lists.
	indent := text.indent(key.Line)
	for _, other := range root.Content {
		if other.Kind == yaml.SequenceNode && !isFlow(other) {
			first, _ := text.itemLines(other.Content[0])
			indent = text.indent(first)
		}
	}
	return text.withLines(text.lineStart(key.Line+1), indented(item, indent))
}

// inFlowStyle formats item as an element of a flow-style list, without the brackets.
func inFlowStyle(item *yaml.Node) string {
	list := strings.TrimSpace(encode(&yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{item}}))
	return strings.TrimSuffix(strings.TrimPrefix(list, "["), "]")
}

// insertInBrackets returns text with item inserted into a flow-style list, such as [a, b]. If the
// existing items are on separate lines, the new one gets its own line too. It reports false if it
// cannot find the place in the text.
func insertInBrackets(text source, list *yaml.Node, index int, item string) (newText string, ok bool) {
	if len(list.Content) == 0 {
		// The node begins before its bracket if it has an anchor or a tag.
		start := text.offset(list)
		bracket := strings.Index(string(text[start:]), "[")
		if bracket < 0 {
			return "", false
		}
		return text.with(start+bracket+1, item), true
	}

	if index == len(list.Content) {
		return appendInBrackets(text, list.Content[index-1], item)
	}

	next, separator := list.Content[index], ", "
	if text.beginsLine(next) {
		separator = ",\n" + strings.Repeat(" ", next.Column-1)
	}
	return text.with(text.offset(next), item+separator), true
}

// appendInBrackets is like insertInBrackets for the end of a list whose last item is last.
func appendInBrackets(text source, last *yaml.Node, item string) (newText string, ok bool) {
	_, end := text.span(last)
	if end < 0 {
		return "", false
	}

	nextLine := text.lineStart(text.lineOf(end) + 1)
	restOfLine := strings.TrimSpace(string(text[end:nextLine]))
	restOfLine, hasComma := strings.CutPrefix(restOfLine, ",")
	indent := last.Column - 1

	switch {
	case !text.beginsLine(last) || !isBlankOrComment(restOfLine): // the last item shares its line
		return text.with(end, ", "+item), true
	case hasComma: // one item per line, with a trailing comma
		return text.withLines(nextLine, indented(item+",", indent)), true
	default: // one item per line, and the last one needs a comma now
		withItem := source(text.withLines(nextLine, indented(item, indent)))
		return withItem.with(end, ","), true
	}
}

// isBlankOrComment reports whether the rest of a line has no data.
func isBlankOrComment(restOfLine string) bool {
	trimmed := strings.TrimSpace(restOfLine)
	return trimmed == "" || strings.HasPrefix(trimmed, "#")
}

// Remove removes the item at index, along with any comments inside it.
func (l List) Remove(index int) error {
	pos := l.position()
	if pos == nil || index >= len(pos.in(l.file.documents).Content) {
		return l.file.noPlace()
	}

	text, list := source(l.file.text), pos.in(l.file.documents)
	if err := l.file.keepRepeats(list.Content[index]); err != nil {
		return err
	}

	newText := text.withoutLines(text.itemLines(list.Content[index]))
	if isFlow(list) {
		edited, ok := removeInBrackets(text, list, index)
		if !ok {
			return l.file.noPlace()
		}
		newText = edited
	}

	return l.file.replace(newText, func(stream *yaml.Node) {
		list := pos.in(stream.Content)
		list.Content = slices.Delete(list.Content, index, index+1)
		if len(list.Content) == 0 && !isFlow(list) {
			// A key without any items below it parses as null.
			*list = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
		}
	})
}

// removeInBrackets returns text without the item at index of a flow-style list. It reports false if
// it cannot find the end of the item in the text.
func removeInBrackets(text source, list *yaml.Node, index int) (newText string, ok bool) {
	item := list.Content[index]
	start, end := text.span(item)
	if end < 0 {
		return "", false
	}

	before, after := string(text[:start]), string(text[end:])
	afterComma, hasComma := strings.CutPrefix(strings.TrimLeft(after, " "), ",")
	restOfLine, _, _ := strings.Cut(afterComma, "\n")
	switch {
	case text.beginsLine(item) && isBlankOrComment(restOfLine):
		// The item is alone on its lines, apart from a comment.
		return text.withoutLines(item.Line, text.lineOf(end)), true
	case hasComma:
		return before + strings.TrimLeft(afterComma, " "), true
	default:
		// No comma follows the item, so remove the one before it.
		return strings.TrimSuffix(strings.TrimRight(before, " "), ",") + after, true
	}
}

// Replace replaces the item at index. In a block-style list, the comments inside the old item are
// moved above the new one.
func (l List) Replace(index int, item string) error {
	pos := l.position()
	if pos == nil || index >= len(pos.in(l.file.documents).Content) {
		return l.file.noPlace()
	}

	comments := ""
	if list := pos.in(l.file.documents); !isFlow(list) {
		comments = commentsIn(source(l.file.text), list.Content[index])
	}

	err := l.Insert(index+1, comments+item)
	if err != nil {
		return err
	}
	return l.Remove(index)
}

// commentsIn returns the comments inside an item of a block-style list, one per line.
func commentsIn(text source, item *yaml.Node) string {
	lineComments := map[int]string{}
	for node := range descendants(item) {
		if node.LineComment != "" {
			lineComments[node.Line] = node.LineComment
		}
	}

	var comments strings.Builder
	first, last := text.itemLines(item)
	for line := first; line <= last; line++ {
		if text.isComment(line) {
			comments.WriteString(strings.TrimSpace(text.line(line)) + "\n")
		} else if comment := lineComments[line]; comment != "" {
			comments.WriteString(comment + "\n")
		}
	}
	return comments.String()
}
