// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package limits

// indexLength is an estimate of how many bytes a list index adds to a path.
const indexLength = len("/1000")

// HasLongPath reports whether the JSON in text has an object or list that is nested more than
// maxDepth levels deep, or whose path is longer than about maxLength bytes. A path is a JSON
// Pointer, such as /spec/containers/0. HasLongPath does not validate text.
func HasLongPath(text []byte, maxLength, maxDepth int) bool {
	stack := []int{0}  // the path lengths of the enclosing objects and lists
	segmentLength := 0 // how many bytes the next value's key or index adds to the path
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			// It is safe to treat every string as a key, because after a string value, a comma resets
			// segmentLength before it is used.
			end := endOfString(text, i)
			segmentLength, i = end-i, end
		case ',':
			// Assume that a list item follows. In an object, the next key overwrites this guess.
			segmentLength = indexLength
		case '{', '[':
			pathLength := stack[len(stack)-1] + segmentLength
			if pathLength > maxLength || len(stack) > maxDepth {
				return true
			}
			stack, segmentLength = append(stack, pathLength), indexLength
		case '}', ']':
			// Keep the bottom entry, even if the brackets are unbalanced.
			stack = stack[:max(len(stack)-1, 1)]
		}
	}
	return false
}

// endOfString returns the index of the closing quote of the string that begins at start. If the
// string is unterminated, the result is at least len(text).
func endOfString(text []byte, start int) int {
	i := start + 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++ // skip the escaped character
		}
	}
	return i
}
