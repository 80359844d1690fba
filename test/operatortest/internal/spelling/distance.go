// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package spelling

import "strings"

// near reports whether a could be a typo for b.
func near(a, b string) bool { return distance(a, b) <= 2 }

// distance returns the case-insensitive edit (Levenshtein) distance between a and b.
func distance(a, b string) int {
	a, b = strings.ToLower(a), strings.ToLower(b)

	// row[j] is the distance between b[:j] and the prefix of a read so far.
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}

	for i := range len(a) {
		replace := row[0]
		row[0]++
		for j := range len(b) {
			if a[i] != b[j] {
				replace++
			}
			replace, row[j+1] = row[j+1], min(replace, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
