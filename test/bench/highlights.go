// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// highlights are the figures that the README shows, with labels that need no knowledge of this program. All are in the chart, the
// first inSummary also in a table. They include figures in which Wherry is worse.
var highlights = []struct {
	label, name string
	unit        probe.Unit
}{
	{"new project: binary", "new project", probe.Size},
	{"new project: peak memory with 50 resources", "new project with 50 resources", probe.Peak},
	{"new project: heap with 1,500 resources", "new project: restart", probe.Heap},
	{"new project: CPU time to create all children", "new project: create", probe.CPU},
	{"new project: CPU time of a restart", "new project: restart", probe.CPU},
	{"migrated project: binary", "migrated project", probe.Size},
	{"migrated project: peak memory with 50 resources", "migrated project with 50 resources", probe.Peak},
	{"migrated project: heap with 1,500 resources", "migrated project: restart", probe.Heap},
	{"hand-written operator: CPU time of a restart", "hand-written: restart", probe.CPU},

	{"hand-written operator: CPU time to create all children", "hand-written: create", probe.CPU},
	{"hand-written operator: CPU time while objects change", "hand-written: churn", probe.CPU},
	{"hand-written operator: peak memory at a restart", "hand-written: restart", probe.Peak},
	{"any operator: heap of one cached pod", "pod", probe.PerObject},
	{"any operator: CPU time to read one cached pod", "pod", probe.Get},
}

const inSummary = 9

// highlighted returns the results of the highlights, named by their labels. It fails if one was not measured.
func highlighted(results []result) ([]result, error) {
	var found []result
	for _, h := range highlights {
		i := slices.IndexFunc(results, func(r result) bool { return r.Name == h.name && r.Unit == h.unit })
		if i < 0 {
			return nil, fmt.Errorf("the README shows %q in %s, which was not measured", h.name, h.unit)
		}
		r := results[i]
		r.Name = h.label
		found = append(found, r)
	}
	return found, nil
}

// summary returns a Markdown table of highlighted results.
func summary(highlighted []result) string {
	var b strings.Builder
	b.WriteString("| | Wherry | controller-runtime | ratio |\n|---|--:|--:|--:|\n")
	for _, r := range highlighted {
		fmt.Fprintf(&b, "| %s | %s | %s | **%.2f** |\n", r.Name, withUnit(r.Ours, r.Unit), withUnit(r.Theirs, r.Unit), r.Ratio)
	}
	return b.String()
}

// withUnit returns a figure with the symbol of its unit, if that has one.
func withUnit(figure float64, u probe.Unit) string {
	_, symbol, _ := strings.Cut(string(u), ",")
	return short(figure) + symbol
}
