// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// The README's table and the chart show the same ratio for sizes and CPU time, and counts for
// requests.
func TestTableAndChartShowEachUnitAlike(t *testing.T) {
	spread := pairs{Count: 5, Lowest: 0.89, Highest: 1.74}

	tests := map[string]struct {
		result       result
		wantCell     string // in the table
		wantBarLabel string // in the chart
	}{
		"size": {
			result:       result{Unit: probe.Size, Ours: 26.4, Theirs: 54.3, Ratio: 0.486},
			wantCell:     "26.4 MB (0.49×)",
			wantBarLabel: "0.49",
		},
		"CPU time": {
			result:       result{Unit: probe.CPU, Ours: 5.24, Theirs: 3.57, Ratio: 1.47, Pairs: spread},
			wantCell:     "5.24 s (1.47×)",
			wantBarLabel: "1.47",
		},
		"CPU time without a range": {
			result:       result{Unit: probe.CPU, Ours: 5.24, Theirs: 3.57, Ratio: 1.47},
			wantCell:     "5.24 s (1.47×)",
			wantBarLabel: "1.47",
		},
		"equal requests": {
			result:       result{Unit: probe.Requests, Ours: 8, Theirs: 8, Ratio: 1},
			wantCell:     "8",
			wantBarLabel: "8/8",
		},
		"many more requests": {
			result:       result{Unit: probe.Requests, Ours: 1508, Theirs: 8, Ratio: 188.5},
			wantCell:     "1508",
			wantBarLabel: "1508/8 (the bar is cut off)",
		},
	}
	for name, test := range tests {
		if got := summaryCell(test.result); got != test.wantCell {
			t.Errorf("%s: the cell is %q, want %q", name, got, test.wantCell)
		}

		svg := chart([]result{test.result})
		if !strings.Contains(svg, ">"+test.wantBarLabel+"<") {
			t.Errorf("%s: the chart has no text %q:\n%s", name, test.wantBarLabel, svg)
		}
	}
}
