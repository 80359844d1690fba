// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package limits

// indexLength is the length that a list index is taken to add to a path.
const indexLength = len("/1000")

// HasLongPath reports whether the JSON text has an object or list whose path is
// longer than about length bytes, or that lies more than levels deep. It does not
// validate text.
func HasLongPath(text []byte, length, levels int) bool {
	paths := []int{0} // the lengths for the open objects and lists
	step := 0         // what the next value adds to the path
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			end := endOfString(text, i)
			step, i = end-i, end
		case ',':
			step = indexLength
		case '{', '[':
			path := paths[len(paths)-1] + step
			if path > length || len(paths) > levels {
				return true
			}
			paths, step = append(paths, path), indexLength
		case '}', ']':
			paths = paths[:max(len(paths)-1, 1)]
		}
	}
	return false
}

// endOfString returns the index of the quote that ends the string which begins
// at start. Without such a quote, the index is past the text.
func endOfString(text []byte, start int) int {
	i := start + 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}
