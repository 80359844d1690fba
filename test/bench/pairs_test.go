// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// cpuSamples returns one run for each CPU time.
func cpuSamples(seconds ...float64) (all samples) {
	for _, s := range seconds {
		all = append(all, probe.Figures{probe.CPU: s})
	}
	return all
}

// The range of a ratio compares each of Wherry's runs with controller-runtime's run in the same
// round. It needs five complete pairs.
func TestRangeComparesTheRunsOfOneRound(t *testing.T) {
	noRange := pairs{}
	tests := map[string]struct {
		ours, theirs samples
		want         pairs
	}{
		"five pairs": {
			ours:   cpuSamples(3, 8, 2, 6, 5),
			theirs: cpuSamples(2, 4, 4, 5, 5),
			want:   pairs{Count: 5, Lowest: 0.5, Highest: 2}, // 2/4 and 8/4
		},
		"a machine that slows down": {
			ours:   cpuSamples(2, 4, 6, 8, 10),
			theirs: cpuSamples(1, 2, 3, 4, 5),
			want:   pairs{Count: 5, Lowest: 2, Highest: 2},
		},
		"too few pairs": {
			ours:   cpuSamples(1, 2, 3, 4),
			theirs: cpuSamples(1, 2, 3, 4),
			want:   noRange,
		},
		"runs without a partner": {
			ours:   cpuSamples(1, 2, 3, 4, 5),
			theirs: cpuSamples(1, 2, 3),
			want:   noRange,
		},
	}
	for name, test := range tests {
		cpuResult := compare(name, test.ours, test.theirs)[0]

		if cpuResult.Pairs != test.want {
			t.Errorf("%s: got %+v, want %+v", name, cpuResult.Pairs, test.want)
		}
	}
}

// Pages that are written from saved results show the range of a ratio, the cost for each resource,
// and the machines on which their figures were measured.
func TestPagesShowRangeCostAndSetup(t *testing.T) {
	const cpuinfo = "model\t\t: 1\nmodel name\t: Some CPU \nstepping\t: 0\n"
	ours := cpuSamples(15, 18, 11, 16, 14)   // the median is 15
	theirs := cpuSamples(12, 12, 10, 13, 11) // the median is 12
	creation := compare("new project: create", ours, theirs)[0]
	creation.Row = projectsRow
	creation.Setup = describeSetup("go1.27.1", 2, cpuinfo)
	restart := compare("new project: restart", cpuSamples(3), cpuSamples(3.6))[0]
	restart.Row = projectsRow
	restart.Setup = describeSetup("go1.26.0", 4, "")

	// withHighlights adds the other results that the README needs.
	results := append([]result{creation, restart}, withHighlights()...)
	saved := report{json: filepath.Join(t.TempDir(), "bench.json")}
	if err := saved.write(results); err != nil {
		t.Fatal(err)
	}
	readme := pageWithEmptyTable(t, "README.md")
	figures := pageWithEmptyTable(t, "figures.md")

	if err := run([]string{"-from", saved.json, "-readme", readme, "-table", figures}); err != nil {
		t.Fatal(err)
	}

	// The README does not show the creation, so it names only the machine of the restart.
	expectInPage(t, readme, "| 3 s (0.83×) |")
	expectInPage(t, readme, "\nMeasured with Go 1.26.0 on 4 cores.\n")

	expectInPage(t, figures, "| **1.25** (1.10 to 1.50 in 5 pairs) |")
	expectInPage(t, figures,
		"\nMeasured with Go 1.27.1 on 2 cores (Some CPU), and in part with Go 1.26.0 on 4 cores.\n")
	// 3 s more and 0.6 s less, divided by 1,500 resources.
	expectInPage(t, figures,
		"**2.0 ms more** CPU time to create the children, and **0.4 ms less** at a restart")
}

// pageWithEmptyTable writes a temporary page, and returns its path.
func pageWithEmptyTable(t *testing.T, name string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(tableBegin+tableEnd), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func expectInPage(t *testing.T, path, want string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), want) {
		t.Errorf("%s lacks %q:\n%s", filepath.Base(path), want, text)
	}
}
