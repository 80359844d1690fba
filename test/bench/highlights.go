// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// summaryColumns are the headings of the README's table.
var summaryColumns = []string{"migrated project", "new project", "new project, cached Secrets"}

// highlights are the figures in the README's table and chart, row by row, with one for each of
// summaryColumns. They include the figures in which Wherry is worse. A CPU time belongs here only
// if it is measured in at least leastPairs pairs.
var highlights = []struct {
	label, name string
	unit        probe.Unit
}{
	{"binary: migrated project", "migrated project", probe.Size},
	{"binary: new project", "new project", probe.Size},
	{"binary: new project, cached Secrets", "new project", probe.Size}, // the same binary
	{"heap: migrated project", "migrated project: restart", probe.Heap},
	{"heap: new project", "new project: restart", probe.Heap},
	{"heap: new project, cached Secrets", cachedSecretsRestart, probe.Heap},
	{"CPU time of a restart: migrated project", "migrated project: restart", probe.CPU},
	{"CPU time of a restart: new project", "new project: restart", probe.CPU},
	{"CPU time of a restart: new project, cached Secrets", cachedSecretsRestart, probe.CPU},
	{"requests of a restart: migrated project", "migrated project: restart", probe.Requests},
	{"requests of a restart: new project", "new project: restart", probe.Requests},
	{"requests of a restart: new project, cached Secrets", cachedSecretsRestart, probe.Requests},
}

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

// summary returns the README's table of the highlighted results, and the sentence below it.
func summary(highlighted []result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| Wherry / controller-runtime | %s |\n", strings.Join(summaryColumns, " | "))
	fmt.Fprintf(&b, "|---|%s\n", strings.Repeat("--:|", len(summaryColumns)))

	for cells := range slices.Chunk(highlighted, len(summaryColumns)) {
		title, _, _ := strings.Cut(cells[0].Name, ":")
		fmt.Fprintf(&b, "| %s |", title)
		for _, r := range cells {
			fmt.Fprintf(&b, " %s |", summaryCell(r))
		}
		b.WriteString("\n")
	}
	return b.String() + measuredWith(highlighted)
}

// headline returns the figure that the README's table and chart show first. For requests, it is
// both counts, because a ratio to a handful of requests says little. Otherwise it is the ratio,
// rounded as in docs/figures.md.
func headline(r result) string {
	if r.Unit == probe.Requests {
		return short(r.Ours) + "/" + short(r.Theirs)
	}
	return fmt.Sprintf("%.2f", r.Ratio)
}

// summaryCell returns a cell of the README's table: the headline, and the figures behind it.
func summaryCell(r result) string {
	if r.Unit == probe.Requests {
		return headline(r)
	}

	cell := fmt.Sprintf("**%s** (%s/%s)", headline(r), short(r.Ours), withUnit(r.Theirs, r.Unit))
	if r.Pairs.Count > 0 {
		cell += fmt.Sprintf(", range %.2f–%.2f", r.Pairs.Lowest, r.Pairs.Highest)
	}
	return cell
}

// costPerResource returns a paragraph about a new project's extra CPU time, if that was measured.
// It assumes defaultResources.
func costPerResource(results []result) string {
	indexOf := func(name string) int {
		return slices.IndexFunc(results, func(r result) bool { return r.Name == name && r.Unit == probe.CPU })
	}
	creation, restart := indexOf("new project: create"), indexOf("new project: restart")
	if creation < 0 || restart < 0 {
		return ""
	}

	difference := func(r result) string {
		milliseconds := (r.Ours - r.Theirs) * 1e3 / defaultResources
		if milliseconds < 0 {
			return fmt.Sprintf("%.1f ms less", -milliseconds)
		}
		return fmt.Sprintf("%.1f ms more", milliseconds)
	}
	return fmt.Sprintf("\nFor each resource, a new project needs **%s** CPU time to create the children, and **%s** at a restart.\n",
		difference(results[creation]), difference(results[restart]))
}

// withUnit returns a figure with the symbol of its unit, if that has one.
func withUnit(figure float64, u probe.Unit) string {
	_, symbol, _ := strings.Cut(string(u), ",")
	return short(figure) + symbol
}
