// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// source finds the text that belongs to nodes. Lines count from 1, as in nodes. Its answers may be wrong for odd spellings, but they
// are always within the text.
type source string

// lineStart returns the offset of a line, or the length of the text if it has fewer.
func (s source) lineStart(line int) int {
	offset := 0
	for text := range strings.Lines(string(s)) {
		if line <= 1 {
			break
		}
		offset += len(text)
		line--
	}
	return offset
}

func (s source) lineCount() int { return len(slices.Collect(strings.Lines(string(s)))) }

func (s source) lineOf(offset int) int { return 1 + strings.Count(string(s[:offset]), "\n") }

func (s source) line(line int) string {
	text, _, _ := strings.Cut(string(s[s.lineStart(line):]), "\n")
	return text
}

func (s source) indent(line int) int {
	return len(s.line(line)) - len(strings.TrimLeft(s.line(line), " "))
}

func (s source) isBlank(line int) bool { return strings.TrimSpace(s.line(line)) == "" }

func (s source) isComment(line int) bool {
	return strings.HasPrefix(strings.TrimSpace(s.line(line)), "#")
}

// offset returns where a node begins. Its column counts characters.
func (s source) offset(node *yaml.Node) int {
	offset := s.lineStart(node.Line)
	for range node.Column - 1 {
		_, size := utf8.DecodeRuneInString(string(s[offset:]))
		offset += size
	}
	return offset
}

// beginsLine reports whether only spaces stand before a node in its line.
func (s source) beginsLine(node *yaml.Node) bool { return s.indent(node.Line) == node.Column-1 }

// span returns the offsets of a scalar or of a collection in brackets. Nodes do not know their end, so it takes the shortest text that
// the parser reads as the same data. end is -1 if there is none, as for an alias.
func (s source) span(node *yaml.Node) (start, end int) {
	start = s.offset(node)
	for end = start + 1; end <= len(s); end++ {
		if node.Kind != yaml.ScalarNode && s[end-1] != '}' && s[end-1] != ']' {
			continue
		}
		var part yaml.Node
		err := yaml.Unmarshal([]byte(s[start:end]), &part)
		if err == nil && sameData(&part, node) {
			return start, end
		}
	}
	return start, -1
}

// itemLines returns the first and the last line of an item of a list with dashes.
func (s source) itemLines(item *yaml.Node) (first, last int) {
	first = item.Line
	for first > 1 && !strings.HasPrefix(strings.TrimSpace(s.line(first)), "-") {
		first--
	}
	last = first
	for line, count := first+1, s.lineCount(); line <= count; line++ {
		deeper := s.indent(line) > s.indent(first)
		switch {
		case s.isBlank(line) || s.isComment(line) && !deeper:
		case deeper:
			last = line
		default:
			return first, last
		}
	}
	return first, last
}

// document returns the offsets of the document that a node is in, with its opening dashes.
func (s source) document(node *yaml.Node) (start, end int) {
	number, offset := 0, 0
	for line := range strings.Lines(string(s)) {
		number++
		opens, closes := isMarker(line, "---"), isMarker(line, "...")
		if opens && number <= node.Line {
			start = offset
		} else if (opens || closes) && number > node.Line {
			break
		}
		offset += len(line)
	}
	return start, offset
}

// isMarker reports whether a line begins with the word that opens or closes a document. No scalar can have such a line.
func isMarker(line, marker string) bool {
	return strings.HasPrefix(line, marker) && strings.Fields(line)[0] == marker
}

// withLines returns the text with whole lines inserted at the start of a line, or at its end.
func (s source) withLines(offset int, lines string) string {
	if offset > 0 && s[offset-1] != '\n' {
		lines = "\n" + lines
	}
	return string(s[:offset]) + lines + string(s[offset:])
}

// withoutLines returns the text without the lines from first to last.
func (s source) withoutLines(first, last int) string {
	return string(s[:s.lineStart(first)] + s[s.lineStart(last+1):])
}

// indented returns lines with spaces before each, and a line feed after each.
func indented(lines string, spaces int) string {
	var text strings.Builder
	for line := range strings.Lines(lines) {
		text.WriteString(strings.Repeat(" ", spaces) + strings.TrimSuffix(line, "\n") + "\n")
	}
	return text.String()
}
