// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package draft

import (
	"bytes"
	"strings"
)

const byteOrderMark = "\uFEFF"

// plain returns a copy of text with LF line endings and without a byte order mark.
func plain(text []byte) []byte {
	return bytes.ReplaceAll(bytes.TrimPrefix(text, []byte(byteOrderMark)), []byte("\r\n"), []byte("\n"))
}

// savedLike converts text, which has LF line endings, to the conventions of the file content in
// model: it adds model's byte order mark, if any, and uses its line endings. This keeps an edit to
// a file with CRLF endings from changing every line.
//
// If model mixes LF and CRLF, lines that also occur in model keep their endings, and new lines use
// the more common ending.
func savedLike(text, model []byte) []byte {
	var saved bytes.Buffer
	if bytes.HasPrefix(model, []byte(byteOrderMark)) {
		saved.WriteString(byteOrderMark)
	}

	defaultEnding := "\n"
	if 2*bytes.Count(model, []byte("\r\n")) > bytes.Count(model, []byte("\n")) {
		defaultEnding = "\r\n"
	}

	// Match lines by content. Because a line can occur several times, keep a queue of its endings in
	// file order.
	endings := map[string][]string{}
	for line := range strings.Lines(strings.TrimPrefix(string(model), byteOrderMark)) {
		if content, hasEnding := strings.CutSuffix(line, "\n"); hasEnding {
			content = strings.TrimSuffix(content, "\r")
			endings[content] = append(endings[content], line[len(content):])
		}
	}

	for line := range strings.Lines(string(text)) {
		content, hasEnding := strings.CutSuffix(line, "\n")
		saved.WriteString(content)
		if queue := endings[content]; hasEnding && len(queue) > 0 {
			saved.WriteString(queue[0])
			endings[content] = queue[1:]
		} else if hasEnding {
			saved.WriteString(defaultEnding)
		}
	}
	return saved.Bytes()
}
