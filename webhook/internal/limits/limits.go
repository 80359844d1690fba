// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package limits

import "fmt"

// These are the limits for one Kubernetes object. To exceed a count within the 1.5 MiB that etcd
// stores, an object would have to average less than 2 bytes per value, 4 per list item, or 8 per
// object in a list. So a storable object does that only if its items are nearly empty.
const (
	maxLevels = 256       // nesting depth
	maxValues = 1_000_000 // fields and list items together
	maxItems  = 200_000   // list items that are objects or null, both of which decode to structs

	// maxAllItems limits list items of any type. For a slice of structs, a decoder allocates a
	// struct for every item, even if the item is a number.
	maxAllItems = 400_000
)

// Check returns an error if the JSON in text exceeds a limit. objects is the number of Kubernetes
// objects that text may hold, and multiplies each limit. subject names the text at the start of the
// error message.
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

		// Every value that is not a field is a list item. A field is counted only at its colon, so
		// take the difference at the end of a value, where both counts are up to date.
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
