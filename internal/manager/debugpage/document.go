// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/wherry-dev/wherry/internal/printable"
)

// document is a page in no particular format.
//
// It is not rendered with html/template, which would make every program with a
// manager a quarter larger.
type document struct {
	title    string
	up       string // link to the page above this one
	updated  time.Time
	query    query
	sections []section
}

// section is a table with a title.
type section struct {
	title, link    string
	facts          []string // those that begin with "!" are problems
	columns        []column
	rows           []row
	reversed       bool   // the rows that rank lowest come first
	more, moreLink string // lead to the rows that are left out
}

type column struct {
	title  string
	width  int    // in characters, and in percent for browsers
	link   string // sorts the table by this column
	sorted string // "ascending" or "descending" if the table is sorted by this column
}

type row struct {
	id      string   // the same after a refresh; only runs have one, which their folds need too
	cells   []string // can have several lines; nil if the row has only notes
	link    string   // of the first cell
	notes   []string // below the cells, across all columns
	problem bool

	// bold has the indexes of the lines that a browser emphasizes, by the title of their column.
	bold map[string][]int

	// Rows are sorted by tier and then by rank, both descending.
	tier int
	rank float64
}

const textWidth = 100

// fold divides a line of a cell. A browser shows what follows it after a click, and the text with ?all=1.
const fold = "\t"

var lineBreaks = strings.NewReplacer("\n", `\n`, "\t", `\t`)

// plain returns a text as one line without control characters.
func plain(text string) string { return lineBreaks.Replace(printable.Quote(text)) }

// text renders the document for a terminal.
func (d *document) text() string {
	var out strings.Builder
	out.WriteString(plain(d.title) + "\n")
	for _, s := range d.sections {
		out.WriteString("\n")
		for _, f := range append([]string{strings.ToUpper(s.title)}, s.facts...) {
			if f != "" {
				out.WriteString(strings.Join(wrap(f, textWidth), "\n") + "\n")
			}
		}
		if len(s.rows) > 0 {
			out.WriteString(s.textTable(d.query.Has("all")))
		}
		if s.more != "" {
			out.WriteString(s.more + ": " + s.moreLink + "\n")
		}
	}
	return out.String()
}

func (s *section) textTable(unfolded bool) string {
	var out strings.Builder
	if len(s.facts) > 0 {
		out.WriteString("\n")
	}
	titles := row{}
	for _, c := range s.columns {
		titles.cells = append(titles.cells, strings.ToUpper(c.title))
	}
	for _, r := range append([]row{titles}, s.rows...) {
		out.WriteString(r.text(s.columns, unfolded))
	}
	return out.String()
}

func (r *row) text(columns []column, unfolded bool) (out string) {
	cells, height := make([][]string, len(columns)), 0
	for i, cell := range r.cells {
		for line := range strings.SplitSeq(cell, "\n") {
			if !unfolded {
				line, _, _ = strings.Cut(line, fold)
			}
			cells[i] = append(cells[i], wrap(strings.Replace(line, fold, ": ", 1), columns[i].width)...)
		}
		height = max(height, len(cells[i]))
	}
	for n := range height {
		line, start := "", 0
		for i, c := range columns {
			if n < len(cells[i]) && cells[i][n] != "" {
				// If a long word has reached this column, continue below it to stay aligned.
				if line != "" && utf8.RuneCountInString(line) >= start {
					out, line = out+line+"\n", ""
				}
				line = fmt.Sprintf("%-*s%s", start, line, cells[i][n])
			}
			start += c.width + 2
		}
		out += strings.TrimRight(line, " ") + "\n"
	}
	for _, note := range r.notes {
		out += "  " + strings.Join(wrap(note, textWidth-2), "\n  ") + "\n"
	}
	return out
}
