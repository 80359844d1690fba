// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package draft

import "bytes"

const byteOrderMark = "\uFEFF"

// plain returns a copy of text with LF line endings and without a byte order mark.
func plain(text []byte) []byte {
	return bytes.ReplaceAll(bytes.TrimPrefix(text, []byte(byteOrderMark)), []byte("\r\n"), []byte("\n"))
}

// savedLike converts text, which has LF line endings, to the conventions of the file content in
// model: it adds model's byte order mark, if any, and uses its line endings. This keeps an edit to
// a file with CRLF endings from changing every line.
//
// If model mixes LF and CRLF, all lines get the more common ending.
func savedLike(text, model []byte) []byte {
	if 2*bytes.Count(model, []byte("\r\n")) > bytes.Count(model, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))
	}
	if bytes.HasPrefix(model, []byte(byteOrderMark)) {
		return append([]byte(byteOrderMark), text...)
	}
	return text
}
