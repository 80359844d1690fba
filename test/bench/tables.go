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
	results = slices.DeleteFunc(slices.Clone(results), func(r result) bool { return r.Row != projectsRow && !isInMainTable(r) })
	return costPerResource(results) + measuredWith(results) + tables(results, mainGrid)
}

// otherTables returns the results whose figures the manual does not show, as Markdown.
func otherTables(results []result) string {
	results = slices.DeleteFunc(slices.Clone(results), isInMainTable)
	return measuredWith(results) + tables(results, fullGrid)
}

// projectsRow is the row that compares whole projects. The operator's other rows vary its code.
const projectsRow = "operator: projects"

// isInMainTable reports whether the manual shows the whole table of a result.
func isInMainTable(r result) bool {
	return slices.Contains([]string{"cache", "hard cases", "binary size"}, tableOf(r.Row))
}

// lineTitle returns the first cell of a line. Some rows measure the steady state in only one round.
func lineTitle(line []result) string {
	name := line[0].Name
	isSteadyState := strings.HasSuffix(name, noOpPhase) || strings.HasSuffix(name, churnPhase)
	if isSteadyState && !slices.ContainsFunc(line, func(r result) bool { return r.Pairs.Count > 0 }) {
		return name + " (single run)"
	}
	return name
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
			b.WriteString(lateHandlerWithFill(part, results))
		}
	}
	return b.String()
}

// fullGrid returns a table whose cells have the figures of both libraries, and their ratio.
func fullGrid(lines [][]result) string { return grid(lines, fullHeading, fullCell) }

// mainGrid is like fullGrid, but shows only the ratios of the projects, which have too many columns.
func mainGrid(lines [][]result) string {
	if lines[0][0].Row == projectsRow {
		return grid(lines, ratioHeading, ratioCell)
	}
	return fullGrid(lines)
}

// lateHandlerWithFill returns a paragraph that puts the late handler's ratio into perspective, if
// part has that result, and all has the fill of the same objects.
func lateHandlerWithFill(part, all []result) string {
	handler, hasHandler := find(part, lateHandlerTable.cases[0].title, probe.Call)
	fill, hasFill := find(all, "CustomResourceDefinition", probe.Fill)
	if !hasHandler || !hasFill {
		return ""
	}

	const objects = 300 // about as many as package crds generates
	ratio := (handler.Ours + objects*fill.Ours) / (handler.Theirs + objects*fill.Theirs)
	return fmt.Sprintf("\nThe handler that is added later pays for decoding that controller-runtime has already done "+
		"while filling its cache. For the fill and the handler together, the ratio of the CPU times is **%.2f**.\n", ratio)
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
		fmt.Fprintf(&b, "| %s |", lineTitle(line))
		for _, r := range line {
			fmt.Fprintf(&b, " %s |", cell(r))
		}
		b.WriteString("\n")
	}
	return b.String()
}

// fullHeading returns what was measured with its unit, such as "live heap, MB".
func fullHeading(r result) string { return string(r.Unit) }

// fullCell returns the figures of both libraries, and their ratio if there is one.
func fullCell(r result) string {
	if r.Theirs == 0 {
		return short(r.Ours) + " / 0"
	}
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
