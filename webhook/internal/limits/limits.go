// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package limits

import "fmt"

// The limits for one object. In the 1.5 MiB that etcd stores, they leave less
// than 2 bytes for a value, 4 for a list item and 8 for an object in a list. So
// an object that can be stored exceeds them only if its items are nearly empty.
const (
	maxLevels = 256
	maxValues = 1_000_000 // fields and list items
	maxItems  = 200_000   // objects in lists, and nulls, which decode to the same structs

	// A decoder makes a struct for each item of a list of structs, even for a number.
	maxAllItems = 400_000
)

// Check returns an error if text exceeds the limits for so many objects. The
// error begins with what. Check does not validate text, and stops at the first
// byte past a limit.
func Check(what string, text []byte, objects int) error {
	exceeded := func(limit int, of string) error {
		return fmt.Errorf("%s has more than %d %s, which is the limit of this webhook; split it, or keep the data in a string", what, limit, of)
	}

	var level, values, fields, items int
	var previous byte
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c <= ' ' {
			continue
		}

		// A field or a list item begins here, unless the object or the list is empty.
		if (previous == ',' || previous == '[' || previous == '{') && c != ']' && c != '}' {
			if values++; values > objects*maxValues {
				return exceeded(objects*maxValues, "values")
			}
			if c == '{' || c == 'n' { // a field would begin with a quote
				if items++; items > objects*maxItems {
					return exceeded(objects*maxItems, "objects in lists")
				}
			}
		}
		if (c == ',' || c == ']') && values-fields > objects*maxAllItems { // here each field has had its colon
			return exceeded(objects*maxAllItems, "list items")
		}

		switch previous = c; c {
		case ':':
			fields++
		case '"':
			i = endOfString(text, i)
		case '{', '[':
			if level++; level > objects*maxLevels {
				return exceeded(objects*maxLevels, "levels")
			}
		case '}', ']':
			level--
		}
	}
	return nil
}
