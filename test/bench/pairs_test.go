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

func cpuSamples(seconds ...float64) (all samples) {
	for _, s := range seconds {
		all = append(all, probe.Figures{probe.CPU: s})
	}
	return all
}

func TestRangeComparesTheRunsOfOneRound(t *testing.T) {
	for name, test := range map[string]struct {
		ours, theirs samples
		want         pairs
	}{
		"five pairs":                {cpuSamples(3, 8, 2, 6, 5), cpuSamples(2, 4, 4, 5, 5), pairs{Count: 5, Lowest: 0.5, Highest: 2}},
		"a machine that slows down": {cpuSamples(2, 4, 6, 8, 10), cpuSamples(1, 2, 3, 4, 5), pairs{Count: 5, Lowest: 2, Highest: 2}},
		"too few pairs":             {cpuSamples(1, 2, 3, 4), cpuSamples(1, 2, 3, 4), pairs{}},
		"runs without a partner":    {cpuSamples(1, 2, 3, 4, 5), cpuSamples(1, 2, 3), pairs{}},
	} {
		if got := compare(name, test.ours, test.theirs)[0].Pairs; got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestPagesShowRangeCostAndSetup(t *testing.T) {
	creation := compare("new project: create", cpuSamples(15, 18, 11, 16, 14), cpuSamples(12, 12, 10, 13, 11))[0]
	creation.Setup = describeSetup("go1.27.1", 2, "model\t\t: 1\nmodel name\t: Some CPU \nstepping\t: 0\n")
	restart := compare("new project: restart", cpuSamples(3), cpuSamples(3.6))[0]
	restart.Setup = describeSetup("go1.26.0", 4, "")

	dir := t.TempDir()
	saved, readme, figures := filepath.Join(dir, "bench.json"), filepath.Join(dir, "README.md"), filepath.Join(dir, "figures.md")
	for _, page := range []string{readme, figures} {
		if err := os.WriteFile(page, []byte(tableBegin+tableEnd), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := (report{json: saved}).write(append([]result{creation, restart}, withHighlights()...)); err != nil {
		t.Fatal(err)
	}
	if err := run([]string{"-from", saved, "-readme", readme, "-table", figures}); err != nil {
		t.Fatal(err)
	}

	const setup = "\nMeasured with Go 1.27.1 on 2 cores (Some CPU), and in part with Go 1.26.0 on 4 cores.\n"
	for page, parts := range map[string][]string{
		readme: {"\nMeasured with Go 1.26.0 on 4 cores.\n", "| **0.8** (3.0/3.6 s) |"},
		figures: {
			setup, "| 15 / 12 = **1.25** (1.10 to 1.50 in 5 pairs) |",
			"**2.0 ms more** CPU time to create the children, and **0.4 ms less** at a restart",
		},
	} {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range parts {
			if !strings.Contains(string(text), part) {
				t.Errorf("%s lacks %q:\n%s", filepath.Base(page), part, text)
			}
		}
	}
}
