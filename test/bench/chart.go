// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"html"
	"strings"
)

// Sizes in the chart, in pixels.
const (
	chartLabel  = 340 // left of the bars
	chartBars   = 390 // length of a bar with the ratio chartMax
	chartAfter  = 10  // right of the bars
	chartLine   = 22  // height of a row
	chartTop    = 38
	chartBottom = 10
	// chartMax is the largest ratio drawn. Longer bars are cut.
	chartMax = 2.5
)

// chartStyle follows the reader's light or dark theme.
const chartStyle = `<style>
text { font: 12px system-ui, sans-serif; fill: #24292f }
.less { fill: #1a7f5a } .more { fill: #c2571a }
.inside { fill: #fff; text-anchor: end }
.one { stroke: #6e7781; stroke-dasharray: 3 3 }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 }
.less { fill: #2ea97d } .more { fill: #e0763a }
}
</style>
`

// chart returns an SVG with a bar for the ratio of each result. A dashed line marks controller-runtime, the ratio 1.
func chart(results []result) string {
	height := chartTop + chartLine*len(results) + chartBottom
	width := chartLabel + chartBars + chartAfter
	x := func(ratio float64) float64 { return chartLabel + min(ratio, chartMax)/chartMax*chartBars }
	var b strings.Builder
	fmt.Fprintf(&b, "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" height=\"%d\" viewBox=\"0 0 %[1]d %[2]d\" role=\"img\">\n", width, height)
	b.WriteString("<title>What Wherry needs, compared with controller-runtime</title>\n" + chartStyle)
	fmt.Fprintf(&b, "<text x=\"%d\" y=\"20\" font-weight=\"600\" text-anchor=\"end\">An operator on Wherry (shorter is better)</text>\n", chartLabel-8)
	fmt.Fprintf(&b, "<text x=\"%.1f\" y=\"20\" text-anchor=\"middle\">controller-runtime = 1</text>\n", x(1))
	fmt.Fprintf(&b, "<line class=\"one\" x1=\"%.1f\" x2=\"%.1[1]f\" y1=\"%d\" y2=\"%d\"/>\n", x(1), chartTop-10, height-chartBottom)
	for i, r := range results {
		y := chartTop + chartLine*i
		class := "less"
		if r.Ratio > 1 {
			class = "more"
		}
		fmt.Fprintf(&b, "<text x=\"%d\" y=\"%d\" text-anchor=\"end\">%s</text>\n", chartLabel-8, y+12, html.EscapeString(r.Name))
		fmt.Fprintf(&b, "<rect class=\"%s\" x=\"%d\" y=\"%d\" width=\"%.1f\" height=\"14\" rx=\"2\"/>\n", class, chartLabel, y+1, max(x(r.Ratio)-chartLabel, 1))
		place, at := "after", x(r.Ratio)+6
		if r.Ratio > 0.5 { // after the bar, the figure could cross the dashed line
			place, at = "inside", x(r.Ratio)-4
		}
		figure := headline(r)
		if r.Ratio > chartMax {
			figure += " (the bar is cut off)"
		}
		fmt.Fprintf(&b, "<text class=\"%s\" x=\"%.1f\" y=\"%d\">%s</text>\n", place, at, y+12, figure)
	}
	b.WriteString("</svg>\n")
	return b.String()
}
