// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// report contains the paths of the files that show the results. Files without a path are not written.
type report struct {
	json   string // all results
	table  string // a page with the tables of all rows
	readme string // a page with the highlights
	chart  string // all highlights, as SVG
	// keep keeps the results in the JSON file for rows that were not measured.
	keep bool
}

// check fails if a page has no place for its table, so that nothing is measured in vain.
func (r report) check() error {
	for _, page := range []string{r.table, r.readme} {
		if page == "" {
			continue
		}
		if _, _, err := aroundTable(page); err != nil {
			return err
		}
	}
	return nil
}

// merge returns the results in the order of rows. With keep, it adds the results in the JSON file for rows that were not measured.
func (r report) merge(results []result, rows []row) ([]result, error) {
	if !r.keep {
		return results, nil
	}
	if r.json == "" {
		return nil, errors.New("-keep needs -json: the results to keep are in that file")
	}
	before, err := readResults(r.json)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	of := func(all []result, name string) (found []result) {
		for _, one := range all {
			if one.Row == name {
				found = append(found, one)
			}
		}
		return found
	}
	var all []result
	for _, row := range rows {
		now := of(results, row.name)
		if len(now) == 0 {
			now = of(before, row.name)
		}
		all = append(all, now...)
	}
	return all, nil
}

// write writes the files. All of them can be written again from the JSON file.
func (r report) write(results []result) error {
	if r.json != "" {
		b, err := json.MarshalIndent(results, "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(r.json, append(b, '\n'), 0o644); err != nil {
			return err
		}
	}
	if r.table != "" {
		if err := insertInto(r.table, table(results)); err != nil {
			return err
		}
	}
	if r.chart == "" && r.readme == "" {
		return nil
	}
	shown, err := highlighted(results)
	if err != nil {
		return err
	}
	if r.chart != "" {
		if err := os.WriteFile(r.chart, []byte(chart(shown)), 0o644); err != nil {
			return err
		}
	}
	if r.readme != "" {
		return insertInto(r.readme, summary(shown))
	}
	return nil
}

// readResults reads the JSON file.
func readResults(file string) ([]result, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var results []result
	if err := json.Unmarshal(b, &results); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return results, nil
}

// A page has its table between these two lines.
const (
	tableBegin = "<!-- make bench: begin -->\n"
	tableEnd   = "<!-- make bench: end -->\n"
)

// aroundTable returns the text of a page before and after its table.
func aroundTable(page string) (before, after string, err error) {
	text, err := os.ReadFile(page)
	if err != nil {
		return "", "", err
	}
	before, rest, ok := strings.Cut(string(text), tableBegin)
	_, after, ended := strings.Cut(rest, tableEnd)
	if !ok || !ended {
		return "", "", fmt.Errorf("%s has no place for the table: add the lines %q and %q", page, strings.TrimSpace(tableBegin), strings.TrimSpace(tableEnd))
	}
	return before, after, nil
}

// insertInto replaces the table in a page.
func insertInto(page, table string) error {
	before, after, err := aroundTable(page)
	if err != nil {
		return err
	}
	return os.WriteFile(page, []byte(before+tableBegin+table+tableEnd+after), 0o644)
}

// onlyInJSON reports whether the page leaves a result out. Of the single runs with Apply, it shows
// only the restart.
func onlyInJSON(r result) bool {
	return r.Row == applyRow && !strings.HasSuffix(r.Name, ": restart")
}

// lineTitle returns the first cell of a result's line. Only one round of a benchmark has churn.
func lineTitle(r result) string {
	if strings.HasSuffix(r.Name, ": churn") {
		return r.Name + " (single run)"
	}
	return r.Name
}

// maxFullColumns is how many columns stay readable if each cell has two figures and their ratio.
const maxFullColumns = 2

// table returns the results as Markdown: a table for each group of rows, with a column for each unit.
// A wide table shows only ratios, and is followed by a folded one with the figures behind them.
func table(results []result) string {
	results = slices.DeleteFunc(slices.Clone(results), onlyInJSON)
	var b strings.Builder
	b.WriteString(costPerResource(results) + measuredWith(results))

	for _, section := range runs(results, func(r result) string { return tableOf(r.Row) }) {
		if title := tableOf(section[0].Row); title != "" {
			fmt.Fprintf(&b, "\n### %s%s\n\n%s\n", strings.ToUpper(title[:1]), title[1:], captions[title])
		}

		for _, part := range runs(section, func(r result) string { return rowCaptions[r.Row] }) {
			if caption := rowCaptions[part[0].Row]; caption != "" {
				fmt.Fprintf(&b, "\n%s\n", caption)
			}
			b.WriteString(gridsOf(part))
		}
	}
	return b.String()
}

// gridsOf returns the one or two Markdown tables for results whose lines have the same units.
func gridsOf(results []result) string {
	lines := runs(results, func(r result) string { return r.Name })
	if len(lines[0]) <= maxFullColumns {
		return grid(lines, fullHeading, fullCell)
	}

	const folded = "\n<details>\n<summary>The figures behind these ratios</summary>\n%s\n</details>\n"
	return grid(lines, ratioHeading, ratioCell) + fmt.Sprintf(folded, grid(lines, fullHeading, figuresCell))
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
	return fmt.Sprintf("%s = **%.2f**%s", figuresCell(r), r.Ratio, r.Pairs.suffix())
}

// figuresCell returns only the figures of both libraries.
func figuresCell(r result) string { return short(r.Ours) + " / " + short(r.Theirs) }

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
