// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package draft

import (
	"bytes"
	"strings"
)

const byteOrderMark = "\uFEFF"

// plain returns a copy of text with line feeds only, and without a byte order mark.
func plain(text []byte) []byte {
	return bytes.ReplaceAll(bytes.TrimPrefix(text, []byte(byteOrderMark)), []byte("\r\n"), []byte("\n"))
}

// savedLike returns plain text with the byte order mark and the line endings of model. If model has both kinds of ending, each of its
// lines keeps its own, and new lines get the more frequent one.
func savedLike(text, model []byte) []byte {
	var saved bytes.Buffer
	if bytes.HasPrefix(model, []byte(byteOrderMark)) {
		saved.WriteString(byteOrderMark)
	}
	usual := "\n"
	if 2*bytes.Count(model, []byte("\r\n")) > bytes.Count(model, []byte("\n")) {
		usual = "\r\n"
	}
	endings := map[string][]string{}
	for line := range strings.Lines(strings.TrimPrefix(string(model), byteOrderMark)) {
		if content, ended := strings.CutSuffix(line, "\n"); ended {
			content = strings.TrimSuffix(content, "\r")
			endings[content] = append(endings[content], line[len(content):])
		}
	}
	for line := range strings.Lines(string(text)) {
		content, ended := strings.CutSuffix(line, "\n")
		saved.WriteString(content)
		if own := endings[content]; ended && len(own) > 0 {
			saved.WriteString(own[0])
			endings[content] = own[1:]
		} else if ended {
			saved.WriteString(usual)
		}
	}
	return saved.Bytes()
}
