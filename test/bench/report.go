// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
)

// report contains the paths of the files that show the results. Files without a path are not written.
type report struct {
	json   string // all results
	table  string // a page with the tables of the main results
	all    string // a page with the tables of the other results
	readme string // a page with the highlights
	chart  string // all highlights, as SVG
	// keep keeps the results in the JSON file for rows that were not measured.
	keep bool
}

// check fails if a page has no place for its table, so that nothing is measured in vain.
func (r report) check() error {
	for _, page := range []string{r.table, r.all, r.readme} {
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
		if err := insertInto(r.table, mainTables(results)); err != nil {
			return err
		}
	}
	if r.all != "" {
		if err := insertInto(r.all, otherTables(results)); err != nil {
			return err
		}
	}
	if r.chart == "" && r.readme == "" {
		return nil
	}
	shown := highlighted(results)
	if len(shown) == 0 {
		return fmt.Errorf("the README and the chart show the row %q, which was not measured", projectsRow)
	}
	if r.chart != "" {
		if err := os.WriteFile(r.chart, []byte(chart(shown)), 0o644); err != nil {
			return err
		}
	}
	if r.readme != "" {
		return insertInto(r.readme, summary(results))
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
