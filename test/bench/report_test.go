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
)

var sampleResults = []result{
	{Name: "cache: Get", Unit: bytes, Exact: true, Ours: 7700, Theirs: 9000, Ratio: 0.8556, Target: 0.86, Hit: true},
	{Name: "queue: <distinct>", Unit: cpu, Ours: 1.25, Theirs: 5, Ratio: 0.25, Target: 0.2},
	{Name: "queue: slow", Unit: p99, Ours: 30, Theirs: 10, Ratio: 3},
	{Name: "cache: List", Unit: instr, Exact: true, Target: 0.5, Missing: "not measured: valgrind is not installed"},
}

func TestTable(t *testing.T) {
	want := `| row | figure | Wherry | controller-runtime | ratio |
|---|---|--:|--:|--:|
| cache: Get | B/op | 7700 | 9000 | **0.86** |
| queue: <distinct> | CPU/op (timed) | 1.25 | 5.00 | **0.25** |
| queue: slow | p99 us (timed) | 30.0 | 10.0 | **3.00** |
| cache: List | instr/op | | | not measured: valgrind is not installed |
`
	if got := table(sampleResults); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// withHighlights returns sampleResults and a result for each highlight.
func withHighlights() []result {
	results := slices.Clone(sampleResults)
	for _, h := range highlights {
		results = append(results, result{Name: h.row, Unit: h.unit, Ours: 20, Theirs: 10, Ratio: 2})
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
		{Name: "memory", Unit: peak, Ours: 435.6, Theirs: 1214, Ratio: 0.359},
		{Name: "start", Unit: begin, Ours: 10997, Theirs: 219270, Ratio: 0.05},
		{Name: "read", Unit: cpu, Ours: 9.571, Theirs: 6.25, Ratio: 1.531},
	})
	want := `| | Wherry | controller-runtime | ratio |
|---|--:|--:|--:|
| memory | 436 MB | 1214 MB | **0.36** |
| start | 11.0 ms | 219 ms | **0.05** |
| read | 9.57 µs | 6.25 µs | **1.53** |
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestReport(t *testing.T) {
	dir := t.TempDir()
	to := report{json: filepath.Join(dir, "r.json"), chart: filepath.Join(dir, "r.svg"), table: filepath.Join(dir, "figures.md"), readme: filepath.Join(dir, "README.md")}
	for _, page := range []string{to.table, to.readme} {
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
	for page, table := range map[string]string{to.table: table(results), to.readme: summary(shown[:5])} {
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

// TestNotMeasured checks that a row without valgrind reports its instructions as not measured, and measures the rest.
func TestNotMeasured(t *testing.T) {
	t.Setenv("PATH", "")
	nothing := func() (work, error) { return func(int) error { return nil }, nil }
	r := row{name: "nothing", n: 1, targets: map[unit]float64{bytes: 0}, ours: nothing, theirs: nothing}.counting(1, 0.5)
	got, err := r.measure(1)
	if err != nil || len(got) != 2 || got[0].Unit != instr || !strings.Contains(got[0].Missing, "valgrind") || got[1].Unit != bytes {
		t.Errorf("%v, %v", got, err)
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
		"docs/bench.svg":  chart(shown),
		"docs/figures.md": tableBegin + table(results) + tableEnd,
		"README.md":       tableBegin + summary(shown[:5]) + tableEnd,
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
	before := []result{{Name: "gone", Unit: cpu, Ours: 9}, {Name: "second", Unit: cpu, Ours: 2}, {Name: "third", Unit: cpu, Ours: 3}, {Name: "third", Unit: bytes, Ours: 30}}
	if err := to.write(before); err != nil {
		t.Fatal(err)
	}
	now := []result{{Name: "third", Unit: cpu, Ours: 33}, {Name: "first", Unit: cpu, Ours: 1}}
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

// TestMissingFigure checks that a figure that cannot be measured on this system is reported as missing.
func TestMissingFigure(t *testing.T) {
	r := row{name: "half", targets: map[unit]float64{cpu: 0.5, peak: 0.5}, fixed: func(int) (map[unit][2]float64, error) {
		return map[unit][2]float64{cpu: {1, 4}}, nil
	}}
	got, err := r.measure(1)
	if err != nil || len(got) != 2 || !got[0].Hit || got[1].Unit != peak || got[1].Missing == "" || got[1].Hit {
		t.Errorf("%v, %v", got, err)
	}
}
