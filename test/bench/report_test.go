// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

var sampleResults = []result{
	{Row: "operator: a", Name: "<a>", Unit: probe.Requests, Ours: 7, Theirs: 9000, Ratio: 0.0008},
	{Row: "operator: b", Name: "b", Unit: probe.Requests, Ours: 30, Theirs: 10, Ratio: 3},
	{Row: "cache", Name: "node", Unit: probe.PerObject, Ours: 1.25, Theirs: 12.5, Ratio: 0.1},
	{Row: "cache", Name: "node", Unit: probe.Get, Ours: 100.2, Theirs: 200.4, Ratio: 0.5},
}

func TestTable(t *testing.T) {
	want := `
### Operator

` + captions["operator"] + `

| | requests |
|---|--:|
| <a> | 7 / 9000 = **0.00** |
| b | 30 / 10 = **3.00** |

### Cache

` + captions["cache"] + `

| | heap, kB | Get, µs |
|---|--:|--:|
| node | 1.25 / 12.5 = **0.10** | 100 / 200 = **0.50** |
`
	if got := allTables(sampleResults); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// The manual shows a table with many columns as ratios, and leaves the figures behind them, and the
// other rows, to the page of all results.
func TestManualShowsOnlyTheMainRatios(t *testing.T) {
	spread := pairs{Count: 5, Lowest: 0.6, Highest: 0.91}
	results := []result{
		{Row: projectsRow, Name: "restart", Unit: probe.Heap, Ours: 30, Theirs: 90, Ratio: 0.333},
		{Row: projectsRow, Name: "restart", Unit: probe.CPU, Ours: 3, Theirs: 4, Ratio: 0.75, Pairs: spread},
		{Row: projectsRow, Name: "restart", Unit: probe.Requests, Ours: 1508, Theirs: 8, Ratio: 188.5},
		{Row: "admission", Name: "review", Unit: probe.Call, Ours: 1, Theirs: 2, Ratio: 0.5},
	}
	operator := "\n### Operator\n\n" + captions["operator"] + "\n"
	wantMain := operator + `
| | live heap | CPU | requests |
|---|--:|--:|--:|
| restart | **0.33** | **0.75** (0.60 to 0.91 in 5 pairs) | 1508/8 |
`
	wantAll := operator + `
| | live heap, MB | CPU, s | requests |
|---|--:|--:|--:|
| restart | 30 / 90 = **0.33** | 3 / 4 = **0.75** (0.60 to 0.91 in 5 pairs) | 1508 / 8 = **188.50** |

### Admission

` + captions["admission"] + `

| | CPU, µs |
|---|--:|
| review | 1 / 2 = **0.50** |
`

	if got := mainTables(results); got != wantMain {
		t.Errorf("the main tables are\n%s\nwant\n%s", got, wantMain)
	}
	if got := allTables(results); got != wantAll {
		t.Errorf("all tables are\n%s\nwant\n%s", got, wantAll)
	}
}

// A row with other columns gets its own grid and caption, under the heading of its table.
func TestRowWithOtherColumnsStandsApart(t *testing.T) {
	results := []result{
		{Row: "hard cases", Name: "List", Unit: probe.Call, Ours: 30, Theirs: 10, Ratio: 3},
		{Row: "hard cases: late handler", Name: "handler", Unit: probe.Call, Ours: 40, Theirs: 10, Ratio: 4},
		{Row: bundleRow, Name: "copies", Unit: probe.Peak, Ours: 150, Theirs: 100, Ratio: 1.5},
	}
	want := `
### Hard cases

` + captions["hard cases"] + `

| | CPU, µs |
|---|--:|
| List | 30 / 10 = **3.00** |
| handler | 40 / 10 = **4.00** |

` + bundleCaption + `

| | peak memory, MB |
|---|--:|
| copies | 150 / 100 = **1.50** |
`

	got := mainTables(results)

	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// Each table says what it measures, also one that is measured only on demand.
func TestEachTableHasACaption(t *testing.T) {
	for _, row := range rows() {
		if name := tableOf(row.name); captions[name] == "" {
			t.Errorf("the table %q has no caption, want one in captions.go", name)
		}
	}
}

// The page shows the cost of ongoing changes, and says that it is from one run.
func TestTableShowsChurn(t *testing.T) {
	const want = "| new project: churn (single run) | 20 / 10 = **2.00** |"
	churn := result{Row: "operator: projects", Name: "new project: churn", Unit: probe.Requests, Ours: 20, Theirs: 10, Ratio: 2}

	got := mainTables([]result{churn})

	if !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant the line\n%s", got, want)
	}
}

// withHighlights returns sampleResults and a result for each highlight.
func withHighlights() []result {
	results := slices.Clone(sampleResults)
	for _, h := range highlights {
		results = append(results, result{Name: h.name, Unit: h.unit, Ours: 20, Theirs: 10, Ratio: 2})
	}
	return results
}

func TestChartIsXML(t *testing.T) {
	svg := chart(sampleResults[:3])
	bars := 0
	for d := xml.NewDecoder(strings.NewReader(svg)); ; {
		tok, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("%v in\n%s", err, svg)
		}
		if e, ok := tok.(xml.StartElement); ok && e.Name.Local == "rect" {
			bars++
		}
	}
	if bars != 3 {
		t.Errorf("%d bars for 3 results", bars)
	}
}

func TestSummary(t *testing.T) {
	got := summary([]result{
		{Name: "memory: same", Unit: probe.Peak, Ours: 435.6, Theirs: 1214, Ratio: 0.359},
		{Name: "memory: new", Unit: probe.Peak, Ours: 10.997, Theirs: 1214, Ratio: 0.009},
		{Name: "memory: cached", Unit: probe.Peak, Ours: 20, Theirs: 1214, Ratio: 0.016},
		{Name: "CPU: same", Unit: probe.CPU, Ours: 9.571, Theirs: 6.25, Ratio: 1.531},
		{Name: "CPU: new", Unit: probe.CPU, Ours: 25, Theirs: 6.25, Ratio: 4},
		{Name: "CPU: cached", Unit: probe.CPU, Ours: 12.5, Theirs: 6.25, Ratio: 2},
		{Name: "requests: same", Unit: probe.Requests, Ours: 8, Theirs: 8, Ratio: 1},
		{Name: "requests: new", Unit: probe.Requests, Ours: 1508, Theirs: 8, Ratio: 188.5},
		{Name: "requests: cached", Unit: probe.Requests, Ours: 9, Theirs: 8, Ratio: 1.125},
	})
	want := `| | controller-runtime | migrated to Wherry | rewritten as a new project |
|---|--:|--:|--:|
| memory | 1214 MB | 436 MB (0.36×) | 11.0 MB (0.01×) |
| CPU | 6.25 s | 9.57 s (1.53×) | 25 s (4.00×) |
| requests | 8 | 8 | 1508 |

If the new project caches Secrets, its restart takes 9 requests and 12.5 s (2.00×) of CPU time.
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestReport(t *testing.T) {
	dir := t.TempDir()
	to := report{json: filepath.Join(dir, "r.json"), chart: filepath.Join(dir, "r.svg"), table: filepath.Join(dir, "figures.md"), readme: filepath.Join(dir, "README.md")}
	to.all = filepath.Join(dir, "RESULTS.md")
	for _, page := range []string{to.table, to.all, to.readme} {
		if err := os.WriteFile(page, []byte("before\n"+tableBegin+"old\n"+tableEnd+"after\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	results := withHighlights()
	for range 2 { // the second call replaces what the first one wrote
		if err := to.write(results); err != nil {
			t.Fatal(err)
		}
	}
	again, err := readResults(to.json)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(again, results) {
		t.Errorf("read %v, wrote %v", again, results)
	}
	shown, err := highlighted(results)
	if err != nil {
		t.Fatal(err)
	}
	for page, table := range map[string]string{to.table: mainTables(results), to.all: allTables(results), to.readme: summary(shown)} {
		got, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		if want := "before\n" + tableBegin + table + tableEnd + "after\n"; string(got) != want {
			t.Errorf("%s is\n%s\nwant\n%s", page, got, want)
		}
	}
	if err := to.write(sampleResults); err == nil {
		t.Error("write accepted results without the highlights")
	}
	if err := os.WriteFile(to.readme, []byte("no marks"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := to.write(results); err == nil {
		t.Error("write accepted a README without the two marked lines")
	}
}

// TestPagesShowTheResults checks that the chart and the tables show the results in docs/bench.json.
func TestPagesShowTheResults(t *testing.T) {
	root := filepath.Join("..", "..")
	results, err := readResults(filepath.Join(root, "docs", "bench.json"))
	if err != nil {
		t.Fatal(err)
	}
	shown, err := highlighted(results)
	if err != nil {
		t.Fatal(err)
	}
	for page, part := range map[string]string{
		"docs/bench.svg":        chart(shown),
		"docs/figures.md":       tableBegin + mainTables(results) + tableEnd,
		"test/bench/RESULTS.md": tableBegin + allTables(results) + tableEnd,
		"README.md":             tableBegin + summary(shown) + tableEnd,
	} {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), part) {
			t.Errorf("%s does not show the results in docs/bench.json: run make figures", page)
		}
	}
}

// TestKeep checks that a run of some rows keeps the results of the others, in the order of the rows, and drops those of removed rows.
func TestKeep(t *testing.T) {
	file := filepath.Join(t.TempDir(), "r.json")
	rows := []row{{name: "first"}, {name: "second"}, {name: "third"}}
	to := report{json: file, keep: true}
	before := []result{{Row: "gone", Unit: probe.Call, Ours: 9}, {Row: "second", Unit: probe.Call, Ours: 2}, {Row: "third", Unit: probe.Call, Ours: 3}, {Row: "third", Unit: probe.Heap, Ours: 30}}
	if err := to.write(before); err != nil {
		t.Fatal(err)
	}
	now := []result{{Row: "third", Unit: probe.Call, Ours: 33}, {Row: "first", Unit: probe.Call, Ours: 1}}
	want := []result{now[1], before[1], now[0]}
	if got, err := to.merge(now, rows); err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
	to.keep = false
	if got, err := to.merge(now, rows); err != nil || !slices.Equal(got, now) {
		t.Errorf("without -keep: %v, %v; want %v", got, err, now)
	}
	if _, err := (report{keep: true}).merge(now, rows); err == nil {
		t.Error("-keep without -json was accepted")
	}
}
