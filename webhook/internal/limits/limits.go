// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package limits

import "fmt"

// These limits apply to a single Kubernetes object. An object that fits in etcd's 1.5 MiB can
// exceed one of the counts only if its items are nearly empty: it would have to average less than 2
// bytes per value, 4 per list item, or 8 per object in a list.
const (
	maxLevels = 256       // nesting depth
	maxValues = 1_000_000 // fields and list items together
	maxItems  = 200_000   // list items that are objects or null, both of which decode to structs

	// maxAllItems limits list items of any type. For a slice of structs, a decoder allocates a
	// struct for every item, even if the item is a number.
	maxAllItems = 400_000
)

// Check returns an error if the JSON in text exceeds a limit. Each limit is multiplied by objects,
// the number of Kubernetes objects that text may hold. The error message begins with subject, which
// should describe the text.
//
// Check does not validate text, and stops as soon as a limit is exceeded.
func Check(subject string, text []byte, objects int) error {
	exceeded := func(limit int, unit string) error {
		return fmt.Errorf("%s has more than %d %s, which is the limit of this webhook; split it, or keep the data in a string",
			subject, limit, unit)
	}

	var level, values, fields, objectItems int
	var previous byte // the last byte that was neither white space nor inside a string
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c <= ' ' {
			continue
		}

		// A field or a list item begins here, unless the object or the list is empty.
		expectsValue := previous == ',' || previous == '[' || previous == '{'
		if expectsValue && c != ']' && c != '}' {
			values++
			if values > objects*maxValues {
				return exceeded(objects*maxValues, "values")
			}

			// An object or null here must be a list item, because a field begins with a quote.
			if c == '{' || c == 'n' {
				objectItems++
				if objectItems > objects*maxItems {
					return exceeded(objects*maxItems, "objects in lists")
				}
			}
		}

		// Every value that is not a field is a list item. Fields aren't counted until their colon, so
		// compare the counts at the end of a value, where both are up to date.
		if (c == ',' || c == ']') && values-fields > objects*maxAllItems {
			return exceeded(objects*maxAllItems, "list items")
		}

		previous = c
		switch c {
		case ':':
			fields++
		case '"':
			i = endOfString(text, i)
		case '{', '[':
			level++
			if level > objects*maxLevels {
				return exceeded(objects*maxLevels, "levels")
			}
		case '}', ']':
			level--
		}
	}
	return nil
}
