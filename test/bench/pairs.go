// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// leastPairs is how many times each library is run to measure a CPU time that appears in the
// README.
const leastPairs = 5

// pairs shows how much a result varies. The two libraries run alternately, and each pair of runs
// gives a ratio of Wherry's CPU time to controller-runtime's. pairs holds the range of these
// ratios.
type pairs struct {
	Count   int     `json:"count"`
	Lowest  float64 `json:"lowest"`
	Highest float64 `json:"highest"`
}

// pairsOf returns the range of the ratios between ours and theirs, round by round. It returns the
// zero value if u is not probe.CPU, or if the two sides have different numbers of runs or fewer
// than leastPairs.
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

// suffix formats the range for printing after a ratio. It returns "" for the zero value.
func (p pairs) suffix() string {
	if p.Count == 0 {
		return ""
	}
	return fmt.Sprintf(" (%.2f to %.2f in %d pairs)", p.Lowest, p.Highest, p.Count)
}
