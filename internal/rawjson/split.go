// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rawjson

import "errors"

// maxDepth limits the nesting of documents, like encoding/json.
const maxDepth = 10000

// ErrSyntax is the error for text in which the end of a value cannot be found.
var ErrSyntax = errors.New("invalid JSON")

// SplitValue splits off the JSON value at the start of text. It only finds the end of the value and relies on
// text being valid JSON, as the output of json.Marshal is.
func SplitValue(text []byte) (value, rest []byte, err error) {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			end := stringEnd(text, i)
			if end < 0 {
				return nil, nil, ErrSyntax
			}
			i = end
			if depth == 0 {
				return text[:i+1], text[i+1:], nil
			}
		case '{', '[':
			if depth++; depth > maxDepth {
				return nil, nil, ErrSyntax
			}
		case '}', ']':
			if depth == 0 {
				return endOfScalar(text, i)
			}
			if depth--; depth == 0 {
				return text[:i+1], text[i+1:], nil
			}
		case ',', ' ', '\n', '\t', '\r':
			if depth == 0 {
				return endOfScalar(text, i)
			}
		}
	}
	return nil, nil, ErrSyntax
}

func endOfScalar(text []byte, end int) (value, rest []byte, err error) {
	if end == 0 {
		return nil, nil, ErrSyntax
	}
	return text[:end], text[end:], nil
}

// stringEnd returns the index of the closing quote of the string that starts at start, or -1.
func stringEnd(text []byte, start int) int {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return -1
}
