// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	_ "embed"
	"fmt"
	"html"
	"net/url"
	"slices"
	"strings"
)

//go:embed style.css
var style string

//go:embed refresh.js
var refresh string

// htmlWriter writes HTML. All values are escaped.
//
// Each element of the content that can have the focus gets an ID that is the same after a refresh.
type htmlWriter struct {
	strings.Builder
	unfolded bool // folds start out open
}

func (w *htmlWriter) put(markup string, values ...string) {
	escaped := make([]any, len(values))
	for i, v := range values {
		escaped[i] = html.EscapeString(plain(v))
	}
	fmt.Fprintf(&w.Builder, markup, escaped...)
}

// link writes a text, as a link with the given ID if there is an address.
func (w *htmlWriter) link(id, address, text string) {
	if address == "" {
		w.put(`<span>%s</span>`, text)
	} else {
		w.put(`<a id="%s" href="%s">%s</a>`, id, address, text)
	}
}

// sentence writes a fact or a note. If it names the goroutine dump, that is a link with the given ID.
func (w *htmlWriter) sentence(id, text string) {
	before, after, found := strings.Cut(text, goroutineDump)
	w.put(`%s`, before)
	if found {
		w.link(id, goroutineDump, goroutineDump)
		w.put(`%s`, after)
	}
}

// html renders the document for a browser.
func (d *document) html() string {
	w := &htmlWriter{unfolded: d.query.Has("all")}
	w.WriteString(`<!doctype html><html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">`)
	w.put(`<title>%s</title>`, d.title)
	w.WriteString(`<noscript><meta http-equiv="refresh" content="5"></noscript><style>` + style + `</style></head><body>`)

	w.put(`<header><h1>%s</h1><p>`, d.title)
	if d.up != "" {
		w.put(`<a href="%s">Back</a> · `, d.up)
	}
	w.put(`<time>%s</time>`, d.updated.Local().Format("15:04:05 MST"))
	w.put(` · <a href="%s">Text</a> · <a href="%s">JSON</a></p>`, d.query.with("format", "text"), d.query.with("format", "json"))
	w.put(`<form action="%s" role="search"><input type="search" name="q" value="%s"`, Path, d.query.Get("q"))
	w.WriteString(` placeholder="Name of an object" aria-label="Name of an object">`)
	if order := d.query.Get("sort"); order != "" {
		w.put(`<input type="hidden" name="sort" value="%s">`, order)
	}
	w.WriteString(`<button>Search</button></form></header><main>`)

	for i := range d.sections {
		w.section(&d.sections[i])
	}
	w.WriteString(`</main><p id="notice" role="status"></p><script>` + refresh + `</script></body></html>`)
	return w.String()
}

func (w *htmlWriter) section(s *section) {
	// Only the section of a controller has a link, which sets "waiting" apart from the other one.
	id := url.PathEscape(s.title)
	if s.link != "" {
		id = "controller:" + id
	}

	if s.title != "" {
		w.WriteString(`<h2>`)
		w.link(id, s.link, s.title)
		w.WriteString(`</h2>`)
	}
	for _, f := range s.facts {
		problem, is := strings.CutPrefix(f, "! ")
		w.put(`<p class="%s">`, problemClass[is])
		w.sentence(id+":dump", problem)
		w.WriteString(`</p>`)
	}
	if len(s.rows) > 0 {
		w.table(s, id)
	}
	if s.more != "" {
		w.WriteString(`<p>`)
		w.link(id+":more", s.moreLink, s.more)
		w.WriteString(`</p>`)
	}
}

func (w *htmlWriter) table(s *section, id string) {
	w.WriteString(`<table><thead><tr>`)
	for i, c := range s.columns {
		w.put(`<th style="width:%s%%"`, fmt.Sprint(c.width))
		if c.sorted != "" {
			w.put(` aria-sort="%s"`, c.sorted)
		}
		w.WriteString(`>`)

		// The fragment brings the reader back to the heading, however much comes above the table.
		headingID, address := fmt.Sprint(id, ":", i), c.link
		if address != "" {
			address += "#" + headingID
		}
		w.link(headingID, address, c.title)
	}
	w.WriteString(`</thead><tbody>`)
	for i := range s.rows {
		w.row(&s.rows[i], s.columns, id)
	}
	w.WriteString(`</tbody></table>`)
}

func (w *htmlWriter) row(r *row, columns []column, sectionID string) {
	noteClass := "gap"
	if r.cells != nil {
		noteClass = "note"
		w.put(`<tr class="%s"`, problemClass[r.problem])
		if r.id != "" {
			w.put(` id="%s"`, r.id) // lets a refresh keep the row in its place
		}
		w.WriteString(`>`)
	}

	link := r.link
	for i, cell := range r.cells {
		w.put(`<td data-column="%s">`, columns[i].title)
		for n, line := range strings.Split(cell, "\n") {
			switch summary, rest, isFolded := strings.Cut(line, fold); {
			case isFolded:
				w.fold(fmt.Sprintf("%s-%d-%d", r.id, i, n), summary, rest)
			case slices.Contains(r.bold[columns[i].title], n):
				w.put(`<span class="bold">%s</span>`, line)
			default:
				w.link(sectionID+":"+link, link, line)
			}
		}
		link = ""
	}

	for _, note := range r.notes {
		w.put(`<tr class="%s"><td colspan="%s">`, noteClass, fmt.Sprint(len(columns)))
		w.sentence(sectionID+":"+r.link+":dump", note)
	}
}

func (w *htmlWriter) fold(id, summary, rest string) {
	w.put(`<details id="%s"`, id)
	if w.unfolded {
		w.WriteString(` open`)
	}
	w.put(`><summary id="%s-summary">%s</summary>%s</details>`, id, summary, rest)
}

// problemClass is the CSS class of what is a problem.
var problemClass = map[bool]string{true: "problem"}
