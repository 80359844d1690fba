// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A List is a field at the top of a document that holds a list. The field may be empty or missing.
//
// An item is given as a list of one, with its dash: "- name: a\n". It is written in the style of the list.
type List struct {
	file     *File
	document int
	key      string
}

// List returns a list of the first document.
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

// Insert makes item the one with this index.
func (l List) Insert(index int, item string) error {
	node, err := parseItem(item)
	if err != nil {
		return err
	}
	if l.position() == nil && len(l.items()) == 0 {
		err = l.file.addField(l.key, "")
	}
	at := l.position()
	if err != nil || at == nil || index > len(l.items()) {
		return l.file.noPlace()
	}
	var edited string
	switch text, list := source(l.file.text), at.in(l.file.documents); {
	case isNull(list):
		edited = l.withFirstItem(list, item, node)
	case list.Kind != yaml.SequenceNode:
		return l.file.noPlace()
	case isFlow(list):
		edited = insertInBrackets(text, list, index, inFlowStyle(node))
	case index == 0:
		first, _ := text.itemLines(list.Content[0])
		edited = text.withLines(text.lineStart(first), indented(item, text.indent(first)))
	default:
		first, last := text.itemLines(list.Content[index-1])
		edited = text.withLines(text.lineStart(last+1), indented(item, text.indent(first)))
	}
	return l.file.replace(edited, func(stream *yaml.Node) {
		list := at.in(stream.Content)
		*list = yaml.Node{Kind: yaml.SequenceNode, Content: slices.Insert(list.Content, index, node)}
	})
}

func parseItem(item string) (*yaml.Node, error) {
	documents, err := parse(item)
	if err != nil || len(documents) != 1 || documents[0].Kind != yaml.SequenceNode || len(documents[0].Content) != 1 {
		return nil, fmt.Errorf("%q is not one item of a list", item)
	}
	return documents[0].Content[0], nil
}

// withFirstItem returns the text with an item in a field that has no value.
func (l List) withFirstItem(null *yaml.Node, item string, node *yaml.Node) string {
	text, root, at := source(l.file.text), l.file.documents[l.document], l.position()
	key := root.Content[at[len(at)-1]-1]
	if null.Value != "" { // null or ~
		start := text.offset(null)
		return string(text[:start]) + "[" + inFlowStyle(node) + "]" + strings.TrimPrefix(string(text[start:]), null.Value)
	}
	if isFlow(root) {
		before, after, _ := strings.Cut(string(text[text.offset(key):]), ":")
		return string(text[:text.offset(key)]) + before + ": [" + inFlowStyle(node) + "]" + strings.TrimLeft(after, " ")
	}
	indent := text.indent(key.Line)
	for _, other := range root.Content { // as the other lists of the file
		if other.Kind == yaml.SequenceNode && !isFlow(other) {
			first, _ := text.itemLines(other.Content[0])
			indent = text.indent(first)
		}
	}
	return text.withLines(text.lineStart(key.Line+1), indented(item, indent))
}

func inFlowStyle(item *yaml.Node) string {
	list := strings.TrimSpace(encode(&yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{item}}))
	return strings.TrimSuffix(strings.TrimPrefix(list, "["), "]")
}

// insertInBrackets returns the text with an item in a list like [a, b]. If the items have lines of their own, the new one gets one too.
func insertInBrackets(text source, list *yaml.Node, index int, item string) string {
	if len(list.Content) == 0 {
		before, after, _ := strings.Cut(string(text[text.offset(list):]), "[")
		return string(text[:text.offset(list)]) + before + "[" + item + after
	}
	if index < len(list.Content) {
		next, separator := list.Content[index], ", "
		if text.beginsLine(next) {
			separator = ",\n" + strings.Repeat(" ", next.Column-1)
		}
		return string(text[:text.offset(next)]) + item + separator + string(text[text.offset(next):])
	}
	last := list.Content[index-1]
	_, end := text.span(last)
	if end < 0 {
		return string(text)
	}
	nextLine := text.lineStart(text.lineOf(end) + 1)
	rest, hasComma := strings.CutPrefix(strings.TrimSpace(string(text[end:nextLine])), ",")
	rest = strings.TrimSpace(rest)
	switch endsLine := rest == "" || strings.HasPrefix(rest, "#"); {
	case !text.beginsLine(last) || !endsLine:
		return string(text[:end]) + ", " + item + string(text[end:])
	case hasComma:
		return text.withLines(nextLine, indented(item+",", last.Column-1))
	default:
		return string(text[:end]) + "," + text[end:].withLines(nextLine-end, indented(item, last.Column-1))
	}
}

// Remove removes an item, with the comments inside it.
func (l List) Remove(index int) error {
	at := l.position()
	if at == nil || index >= len(at.in(l.file.documents).Content) {
		return l.file.noPlace()
	}
	text, list := source(l.file.text), at.in(l.file.documents)
	if err := l.file.keepRepeats(list.Content[index]); err != nil {
		return err
	}
	edited := text.withoutLines(text.itemLines(list.Content[index]))
	if isFlow(list) {
		edited = removeInBrackets(text, list, index)
	}
	return l.file.replace(edited, func(stream *yaml.Node) {
		list := at.in(stream.Content)
		list.Content = slices.Delete(list.Content, index, index+1)
		if len(list.Content) == 0 && !isFlow(list) {
			*list = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
		}
	})
}

func removeInBrackets(text source, list *yaml.Node, index int) string {
	item := list.Content[index]
	start, end := text.span(item)
	if end < 0 {
		return string(text)
	}
	before := string(text[:start])
	after, hasComma := strings.CutPrefix(strings.TrimLeft(string(text[end:]), " "), ",")
	rest, _, _ := strings.Cut(after, "\n")
	rest = strings.TrimSpace(rest)
	switch {
	case text.beginsLine(item) && (rest == "" || strings.HasPrefix(rest, "#")):
		return text.withoutLines(item.Line, text.lineOf(end))
	case hasComma:
		return before + strings.TrimLeft(after, " ")
	default:
		return strings.TrimSuffix(strings.TrimRight(before, " "), ",") + string(text[end:])
	}
}

// Replace puts another item in the place of one. The comments inside the old item then stand above the new one.
func (l List) Replace(index int, item string) error {
	at := l.position()
	if at == nil || index >= len(at.in(l.file.documents).Content) {
		return l.file.noPlace()
	}
	comments := ""
	if list := at.in(l.file.documents); !isFlow(list) {
		comments = commentsIn(source(l.file.text), list.Content[index])
	}
	err := l.Insert(index+1, comments+item)
	if err != nil {
		return err
	}
	return l.Remove(index)
}

// commentsIn returns the comments of an item of a list with dashes, each on a line.
func commentsIn(text source, item *yaml.Node) string {
	trailing := map[int]string{}
	for node := range descendants(item) {
		if node.LineComment != "" {
			trailing[node.Line] = node.LineComment
		}
	}
	var comments strings.Builder
	first, last := text.itemLines(item)
	for line := first; line <= last; line++ {
		if text.isComment(line) {
			comments.WriteString(strings.TrimSpace(text.line(line)) + "\n")
		} else if comment := trailing[line]; comment != "" {
			comments.WriteString(comment + "\n")
		}
	}
	return comments.String()
}
