// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// leastPairs is how many times each library runs for a CPU time that appears in the README.
const leastPairs = 5

// pairs is the range of the ratio over alternating pairs of runs.
type pairs struct {
	Count   int     `json:"count"`
	Lowest  float64 `json:"lowest"`
	Highest float64 `json:"highest"`
}

// pairsOf compares the CPU times round by round. It returns the zero value for other units, or if
// the two sides have different numbers of runs or fewer than leastPairs.
func pairsOf(u probe.Unit, ours, theirs samples) pairs {
	if u != probe.CPU || len(ours) < leastPairs || len(ours) != len(theirs) {
		return pairs{}
	}

	var ratios []float64
	for i := range ours {
		ratios = append(ratios, ours[i][u]/theirs[i][u])
	}
	return pairs{Count: len(ratios), Lowest: slices.Min(ratios), Highest: slices.Max(ratios)}
}

// suffix returns the text that follows a ratio. It is empty for the zero value.
func (p pairs) suffix() string {
	if p.Count == 0 {
		return ""
	}
	return fmt.Sprintf(" (%.2f to %.2f in %d pairs)", p.Lowest, p.Highest, p.Count)
}
