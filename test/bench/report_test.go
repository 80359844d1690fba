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
	if got := tables(sampleResults, fullGrid); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// The manual shows the projects as ratios, and leaves the figures behind them, and the other rows, to
// a second page. That page repeats no table that the manual shows with its figures.
func TestManualShowsOnlyTheMainRatios(t *testing.T) {
	spread := pairs{Count: 5, Lowest: 0.6, Highest: 0.91}
	results := []result{
		{Row: projectsRow, Name: "restart", Unit: probe.Heap, Ours: 30, Theirs: 90, Ratio: 0.333},
		{Row: projectsRow, Name: "restart", Unit: probe.CPU, Ours: 3, Theirs: 4, Ratio: 0.75, Pairs: spread},
		{Row: projectsRow, Name: "restart", Unit: probe.Requests, Ours: 1508, Theirs: 8, Ratio: 188.5},
		{Row: "binary size", Name: "manager", Unit: probe.Size, Ours: 20, Theirs: 40, Ratio: 0.5},
		{Row: "admission", Name: "review", Unit: probe.Call, Ours: 1, Theirs: 2, Ratio: 0.5},
	}
	operator := "\n### Operator\n\n" + captions["operator"] + "\n"
	wantMain := operator + `
| | live heap | CPU | requests |
|---|--:|--:|--:|
| restart | **0.33** | **0.75** (0.60 to 0.91 in 5 pairs) | 1508/8 |

### Binary size

` + captions["binary size"] + `

| | size, MB |
|---|--:|
| manager | 20 / 40 = **0.50** |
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
	if got := otherTables(results); got != wantAll {
		t.Errorf("the other tables are\n%s\nwant\n%s", got, wantAll)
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

// A line of the steady state says whether it is from one run, or gives the range of its pairs.
func TestTableShowsHowOftenTheSteadyStateRan(t *testing.T) {
	for _, phase := range []string{noOpPhase, churnPhase} {
		once := compare("a"+phase, cpuSamples(2), cpuSamples(1))
		inPairs := compare("b"+phase, cpuSamples(2, 2, 2, 2, 3), cpuSamples(1, 1, 1, 1, 1))

		got := tables(slices.Concat(once, inPairs), fullGrid)

		want := "| a" + phase + " (single run) | 2 / 1 = **2.00** |\n| b" + phase + " | 2 / 1 = **2.00** (2.00 to 3.00 in 5 pairs) |"
		if !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant the lines\n%s", got, want)
		}
	}
}

// controller-runtime sends no request for an event that needs no write. That leaves no ratio, but the
// counts must still be saved and shown.
func TestResultWithoutARatio(t *testing.T) {
	for ours, wantCell := range map[float64]string{0: "0 / 0", 3: "3 / 0"} {
		results := compare("a", samples{{probe.Requests: ours}}, samples{{probe.Requests: 0}})

		if err := (report{json: filepath.Join(t.TempDir(), "r.json")}).write(results); err != nil {
			t.Errorf("save %s: %v", wantCell, err)
		}
		if got := fullCell(results[0]); got != wantCell {
			t.Errorf("the cell is %q, want %q", got, wantCell)
		}
	}
}

// The late handler's ratio stands beside that of its sum with the fill.
func TestLateHandlerIsAddedToTheFill(t *testing.T) {
	results := []result{
		{Row: "cache: CRDs", Name: "CustomResourceDefinition", Unit: probe.Fill, Ours: 1, Theirs: 9},
		{Row: "hard cases: late handler", Name: lateHandlerTable.cases[0].title, Unit: probe.Call, Ours: 1200, Theirs: 300},
	}

	got := mainTables(results)

	const want = "the ratio of the CPU times is **0.50**.\n" // (1200 + 300*1) / (300 + 300*9)
	if !strings.HasSuffix(got, want) || strings.Count(got, want) != 1 {
		t.Errorf("got\n%s\nwant it to end with %q", got, want)
	}
}

// withHighlights returns sampleResults and the results of each highlight.
func withHighlights() []result {
	results := slices.Clone(sampleResults)
	for _, h := range highlights {
		for _, project := range []string{"migrated project", "new project"} {
			results = append(results, result{Name: project + h.phase, Unit: h.unit, Ours: 20, Theirs: 10, Ratio: 2})
		}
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

// The README leaves out a line that lacks one of the projects, and a sentence that lacks its figures.
func TestSummary(t *testing.T) {
	got := summary([]result{
		{Name: "migrated project: restart", Unit: probe.Peak, Ours: 435.6, Theirs: 1214, Ratio: 0.359},
		{Name: "new project: restart", Unit: probe.Peak, Ours: 10.997, Theirs: 1214, Ratio: 0.009},
		{Name: "migrated project: restart", Unit: probe.CPU, Ours: 9.571, Theirs: 6.25, Ratio: 1.531},
		{Name: "new project: restart", Unit: probe.CPU, Ours: 25, Theirs: 6.25, Ratio: 4},
		{Name: "new project: churn", Unit: probe.CPU, Ours: 1, Theirs: 2, Ratio: 0.5},
		{Name: dayOfNoOps, Unit: probe.Requests, Ours: 90},
	})
	want := `| | controller-runtime | migrated to Wherry | rewritten as a new project |
|---|--:|--:|--:|
| peak memory | 1214 MB | 436 MB (0.36×) | 11.0 MB (0.01×) |
| CPU time of a restart | 6.25 s | 9.57 s (1.53×) | 25 s (4.00×) |

In a whole day, 2880 events that need no write cost the new project 90 requests and controller-runtime 0, ` +
		"because `keep` applies each unchanged child again every eight hours.\n"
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
	for page, table := range map[string]string{to.table: mainTables(results), to.all: otherTables(results), to.readme: summary(results)} {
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
	for page, part := range map[string]string{
		"docs/bench.svg":        chart(highlighted(results)),
		"docs/figures.md":       tableBegin + mainTables(results) + tableEnd,
		"test/bench/RESULTS.md": tableBegin + otherTables(results) + tableEnd,
		"README.md":             tableBegin + summary(results) + tableEnd,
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
