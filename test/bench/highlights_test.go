// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

func TestTableAndChartShowEachUnitAlike(t *testing.T) {
	spread := pairs{Count: 5, Lowest: 0.89, Highest: 1.74}

	for name, test := range map[string]struct {
		result    result
		cell, bar string
	}{
		"size": {
			result{Unit: probe.Size, Ours: 26.4, Theirs: 54.3, Ratio: 0.486},
			"**0.49** (26.4/54.3 MB)", "0.49",
		},
		"CPU time": {
			result{Unit: probe.CPU, Ours: 5.24, Theirs: 3.57, Ratio: 1.47, Pairs: spread},
			"**1.5** (5.2/3.6 s), range 0.9–1.7", "1.5",
		},
		"CPU time without a range": {
			result{Unit: probe.CPU, Ours: 5.24, Theirs: 3.57, Ratio: 1.47},
			"**1.5** (5.2/3.6 s)", "1.5",
		},
		"equal requests": {
			result{Unit: probe.Requests, Ours: 8, Theirs: 8, Ratio: 1},
			"8/8", "8/8",
		},
		"many more requests": {
			result{Unit: probe.Requests, Ours: 1508, Theirs: 8, Ratio: 188.5},
			"1508/8", "1508/8 (the bar is cut off)",
		},
	} {
		if got := summaryCell(test.result); got != test.cell {
			t.Errorf("%s: the cell is %q, want %q", name, got, test.cell)
		}
		if svg := chart([]result{test.result}); !strings.Contains(svg, ">"+test.bar+"<") {
			t.Errorf("%s: the chart has no text %q:\n%s", name, test.bar, svg)
		}
	}
}
