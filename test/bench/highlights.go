// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// highlights are the figures that the README shows, with labels that need no knowledge of this program. All are in the chart, the
// first inSummary also in a table. They include figures in which Wherry is worse.
// A CPU time belongs here only if it is measured in at least leastPairs pairs.
var highlights = []struct {
	label, name string
	unit        probe.Unit
}{
	{"new project: binary", "new project", probe.Size},
	{"new project: peak memory with 50 resources", "new project with 50 resources", probe.Peak},
	{"new project: heap with 1,500 resources", "new project: restart", probe.Heap},
	{creationLabel, "new project: create", probe.CPU},
	{restartLabel, "new project: restart", probe.CPU},

	{"migrated project: binary", "migrated project", probe.Size},
	{"migrated project: peak memory with 50 resources", "migrated project with 50 resources", probe.Peak},
	{"migrated project: heap with 1,500 resources", "migrated project: restart", probe.Heap},
	{"hand-written operator: CPU time of a restart", "hand-written: restart", probe.CPU},
	{"hand-written operator: peak memory at a restart", "hand-written: restart", probe.Peak},
	{"any operator: heap of one cached pod", "pod", probe.PerObject},
	{"any operator: CPU time to read one cached pod", "pod", probe.Get},
}

const inSummary = 5

const (
	creationLabel = "new project: CPU time to create all children"
	restartLabel  = "new project: CPU time of a restart"
)

// highlighted returns the results of the highlights, named by their labels. It fails if one was not measured.
func highlighted(results []result) ([]result, error) {
	var found []result
	for _, h := range highlights {
		i := slices.IndexFunc(results, func(r result) bool { return r.Name == h.name && r.Unit == h.unit })
		if i < 0 {
			return nil, fmt.Errorf("the README shows %q in %s, which was not measured", h.name, h.unit)
		}
		r := results[i]
		r.Name = h.label
		found = append(found, r)
	}
	return found, nil
}

// summary returns a Markdown table of highlighted results, and the sentences below it.
func summary(highlighted []result) string {
	var b strings.Builder
	b.WriteString("| | Wherry | controller-runtime | ratio |\n|---|--:|--:|--:|\n")
	for _, r := range highlighted {
		ours, theirs := withUnit(r.Ours, r.Unit), withUnit(r.Theirs, r.Unit)
		fmt.Fprintf(&b, "| %s | %s | %s | **%.2f**%s |\n", r.Name, ours, theirs, r.Ratio, r.Pairs.suffix())
	}
	return b.String() + costPerResource(highlighted) + measuredWith(highlighted)
}

// costPerResource returns a paragraph about a new project's extra CPU time, if that was measured.
// Like the labels, it is for defaultResources.
func costPerResource(highlighted []result) string {
	creation := slices.IndexFunc(highlighted, func(r result) bool { return r.Name == creationLabel })
	restart := slices.IndexFunc(highlighted, func(r result) bool { return r.Name == restartLabel })
	if creation < 0 || restart < 0 {
		return ""
	}

	difference := func(r result) string {
		milliseconds := (r.Ours - r.Theirs) * 1e3 / defaultResources
		if milliseconds < 0 {
			return fmt.Sprintf("%.1f ms less", -milliseconds)
		}
		return fmt.Sprintf("%.1f ms more", milliseconds)
	}
	return fmt.Sprintf("\nFor each resource, a new project needs **%s** CPU time to create the children, and **%s** at a restart.\n",
		difference(highlighted[creation]), difference(highlighted[restart]))
}

// withUnit returns a figure with the symbol of its unit, if that has one.
func withUnit(figure float64, u probe.Unit) string {
	_, symbol, _ := strings.Cut(string(u), ",")
	return short(figure) + symbol
}
