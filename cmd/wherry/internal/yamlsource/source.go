// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// A source is the text of a YAML file, with methods that locate nodes in it. Offsets are in bytes,
// and lines are numbered from 1, as in yaml.Node.
//
// Unusual formatting can produce wrong results, though always within the text. They cannot corrupt
// the data, because File.replace rejects an edit that changes the wrong values.
type source string

// lineStart returns the offset at which line begins, or len(s) if the text has fewer lines.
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

// offset returns the offset at which node begins. It decodes the line, because node.Column counts
// characters rather than bytes.
func (s source) offset(node *yaml.Node) int {
	offset := s.lineStart(node.Line)
	for range node.Column - 1 {
		_, size := utf8.DecodeRuneInString(string(s[offset:]))
		offset += size
	}
	return offset
}

// beginsLine reports whether only spaces precede node on its line.
func (s source) beginsLine(node *yaml.Node) bool { return s.indent(node.Line) == node.Column-1 }

// span returns the start and end offsets of a scalar or a flow-style collection. A node does not
// record its end, so span looks for the shortest text that parses to the same data. end is -1 if
// there is no such text, as for an alias.
func (s source) span(node *yaml.Node) (start, end int) {
	start = s.offset(node)
	for end = start + 1; end <= len(s); end++ {
		if node.Kind != yaml.ScalarNode && s[end-1] != '}' && s[end-1] != ']' {
			continue // a collection can only end at a closing bracket
		}

		var part yaml.Node
		err := yaml.Unmarshal([]byte(s[start:end]), &part)
		if err == nil && sameData(&part, node) {
			return start, end
		}
	}
	return start, -1
}

// itemLines returns the first and the last line of an item in a block-style list.
func (s source) itemLines(item *yaml.Node) (first, last int) {
	// The dash may be on an earlier line than the item's content.
	first = item.Line
	for first > 1 && !strings.HasPrefix(strings.TrimSpace(s.line(first)), "-") {
		first--
	}

	// The item continues for as long as lines are indented more than its dash.
	last = first
	for line, count := first+1, s.lineCount(); line <= count; line++ {
		isDeeper := s.indent(line) > s.indent(first)
		switch {
		case s.isBlank(line) || (s.isComment(line) && !isDeeper):
			// Such a line belongs to the item only if more of the item follows.
		case isDeeper:
			last = line
		default:
			return first, last
		}
	}
	return first, last
}

// document returns the start and end offsets of the document that contains node, including its
// opening "---".
func (s source) document(node *yaml.Node) (start, end int) {
	lineNumber, offset := 0, 0
	for line := range strings.Lines(string(s)) {
		lineNumber++
		opens, closes := isMarker(line, "---"), isMarker(line, "...")
		if opens && lineNumber <= node.Line {
			start = offset
		} else if (opens || closes) && lineNumber > node.Line {
			break
		}
		offset += len(line)
	}
	return start, offset
}

// isMarker reports whether line begins with marker, "---" or "...", as a whole word. YAML forbids
// such lines inside scalars, so a match is always a document boundary.
func isMarker(line, marker string) bool {
	return strings.HasPrefix(line, marker) && strings.Fields(line)[0] == marker
}

// with returns the text with addition inserted at offset.
func (s source) with(offset int, addition string) string {
	return string(s[:offset]) + addition + string(s[offset:])
}

// withLines returns the text with whole lines inserted at offset, which must be the start of a line
// or the end of the text.
func (s source) withLines(offset int, lines string) string {
	if offset > 0 && s[offset-1] != '\n' {
		lines = "\n" + lines
	}
	return s.with(offset, lines)
}

// withoutLines returns the text without the lines from first to last.
func (s source) withoutLines(first, last int) string {
	return string(s[:s.lineStart(first)] + s[s.lineStart(last+1):])
}

// indented returns lines with each line indented by the given number of spaces and terminated by a
// newline.
func indented(lines string, spaces int) string {
	var text strings.Builder
	for line := range strings.Lines(lines) {
		text.WriteString(strings.Repeat(" ", spaces) + strings.TrimSuffix(line, "\n") + "\n")
	}
	return text.String()
}
