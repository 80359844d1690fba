// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// mainTables returns the results that the manual shows, as Markdown.
func mainTables(results []result) string {
	results = slices.DeleteFunc(slices.Clone(results), func(r result) bool { return !isMain(r) })
	return costPerResource(results) + measuredWith(results) + tables(results, compactGrid)
}

// allTables returns all results as Markdown, each with the figures behind its ratio.
func allTables(results []result) string {
	return measuredWith(results) + tables(results, fullGrid)
}

// projectsRow is the row that compares whole projects. The operator's other rows vary its code.
const projectsRow = "operator: projects"

// isMain reports whether the manual shows a result.
func isMain(r result) bool {
	return r.Row == projectsRow || slices.Contains([]string{"cache", "hard cases", "binary size"}, tableOf(r.Row))
}

// lineTitle returns the first cell of a result's line. Only one round of a benchmark has churn.
func lineTitle(r result) string {
	if strings.HasSuffix(r.Name, ": churn") {
		return r.Name + " (single run)"
	}
	return r.Name
}

// tables returns a section for each group of rows, in which gridOf formats the lines that have the
// same units.
func tables(results []result, gridOf func(lines [][]result) string) string {
	var b strings.Builder
	for _, section := range runs(results, func(r result) string { return tableOf(r.Row) }) {
		if title := tableOf(section[0].Row); title != "" {
			fmt.Fprintf(&b, "\n### %s%s\n\n%s\n", strings.ToUpper(title[:1]), title[1:], captions[title])
		}

		for _, part := range runs(section, func(r result) string { return rowCaptions[r.Row] }) {
			if caption := rowCaptions[part[0].Row]; caption != "" {
				fmt.Fprintf(&b, "\n%s\n", caption)
			}
			b.WriteString(gridOf(runs(part, func(r result) string { return r.Name })))
		}
	}
	return b.String()
}

// fullGrid returns a table whose cells have the figures of both libraries, and their ratio.
func fullGrid(lines [][]result) string { return grid(lines, fullHeading, fullCell) }

// maxFullColumns is how many columns fit on a page if each cell has two figures and their ratio.
const maxFullColumns = 2

// compactGrid is like fullGrid, but shows only the ratios if the table would be too wide.
func compactGrid(lines [][]result) string {
	if len(lines[0]) <= maxFullColumns {
		return fullGrid(lines)
	}
	return grid(lines, ratioHeading, ratioCell)
}

// tableOf returns the name of the table that shows a row.
func tableOf(rowName string) string {
	name, _, _ := strings.Cut(rowName, ":")
	return name
}

// grid returns one Markdown table. All lines must have the same units.
func grid(lines [][]result, columnHeading, cell func(result) string) string {
	var b strings.Builder
	b.WriteString("\n| |")
	for _, r := range lines[0] {
		fmt.Fprintf(&b, " %s |", columnHeading(r))
	}
	fmt.Fprintf(&b, "\n|---|%s\n", strings.Repeat("--:|", len(lines[0])))

	for _, line := range lines {
		fmt.Fprintf(&b, "| %s |", lineTitle(line[0]))
		for _, r := range line {
			fmt.Fprintf(&b, " %s |", cell(r))
		}
		b.WriteString("\n")
	}
	return b.String()
}

// fullHeading returns what was measured with its unit, such as "live heap, MB".
func fullHeading(r result) string { return string(r.Unit) }

// fullCell returns the figures of both libraries, and their ratio.
func fullCell(r result) string {
	return fmt.Sprintf("%s / %s = **%.2f**%s", short(r.Ours), short(r.Theirs), r.Ratio, r.Pairs.suffix())
}

// ratioHeading returns only what was measured, such as "live heap", because a ratio has no unit.
func ratioHeading(r result) string {
	quantity, _, _ := strings.Cut(string(r.Unit), ",")
	return quantity
}

// ratioCell returns the result's headline, which is bold if it is a ratio.
func ratioCell(r result) string {
	if r.Unit == probe.Requests {
		return headline(r)
	}
	return "**" + headline(r) + "**" + r.Pairs.suffix()
}

// runs splits results where the key changes.
func runs(results []result, key func(result) string) (all [][]result) {
	for len(results) > 0 {
		n := slices.IndexFunc(results, func(r result) bool { return key(r) != key(results[0]) })
		if n < 0 {
			n = len(results)
		}
		all, results = append(all, results[:n]), results[n:]
	}
	return all
}

// short formats a figure with about three digits. Counts and large figures have no decimal point.
func short(f float64) string {
	switch {
	case f >= 100 || f == math.Trunc(f):
		return fmt.Sprintf("%.0f", f)
	case f >= 10:
		return fmt.Sprintf("%.1f", f)
	}
	return fmt.Sprintf("%.2f", f)
}
