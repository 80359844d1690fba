// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// A highlight is a figure that the README and the chart show for the migrated and the new project.
type highlight struct {
	title string
	phase string // the suffix of the results' names
	unit  probe.Unit
}

// highlights includes the figures in which Wherry is worse. The steady state comes before the
// restart, because an operator spends most of its life in it.
var highlights = []highlight{
	{"live heap", restartPhase, probe.Heap},
	{"peak memory", restartPhase, probe.Peak},
	{"binary", "", probe.Size},
	{"CPU time for ongoing changes", churnPhase, probe.CPU},
	{"requests for ongoing changes", churnPhase, probe.Requests},
	{"CPU time for events that need no write", noOpPhase, probe.CPU},
	{"CPU time of a restart", restartPhase, probe.CPU},
	{"requests of a restart", restartPhase, probe.Requests},
}

// A comparison holds the results of one highlight. Both are compared with the same runs of
// controller-runtime.
type comparison struct {
	title           string
	migrated, fresh result
}

// comparisons returns the highlights that were measured for both projects.
func comparisons(results []result) (all []comparison) {
	for _, h := range highlights {
		migrated, hasMigrated := find(results, "migrated project"+h.phase, h.unit)
		fresh, hasFresh := find(results, "new project"+h.phase, h.unit)
		if hasMigrated && hasFresh {
			all = append(all, comparison{h.title, migrated, fresh})
		}
	}
	return all
}

// highlighted returns the results of the comparisons, named as in the chart.
func highlighted(results []result) (shown []result) {
	for _, c := range comparisons(results) {
		c.migrated.Name, c.fresh.Name = c.title+": migrated project", c.title+": new project"
		shown = append(shown, c.migrated, c.fresh)
	}
	return shown
}

// summary returns the README's table of the highlights, and the sentences below it.
func summary(results []result) string {
	var b strings.Builder
	b.WriteString("| | controller-runtime | migrated to Wherry | rewritten as a new project |\n")
	b.WriteString("|---|--:|--:|--:|\n")
	for _, c := range comparisons(results) {
		theirs := withUnit(c.migrated.Theirs, c.migrated.Unit)
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", c.title, theirs, summaryCell(c.migrated), summaryCell(c.fresh))
	}

	if day, ok := find(results, dayOfNoOps, probe.Requests); ok {
		fmt.Fprintf(&b, "\nIn a whole day, %d events that need no write cost the new project %s requests and controller-runtime %s, "+
			"because `keep` applies each unchanged child again every eight hours.\n", workload.DayEvents, short(day.Ours), short(day.Theirs))
	}
	requests, hasRequests := find(results, cachedSecretsRestart, probe.Requests)
	cpu, hasCPU := find(results, cachedSecretsRestart, probe.CPU)
	if hasRequests && hasCPU {
		fmt.Fprintf(&b, "\nAfter a restart, the new project fetches each Secret that it uses. "+
			"If it caches all Secrets instead, its restart takes %s requests and %s of CPU time.\n", summaryCell(requests), summaryCell(cpu))
	}
	return b.String() + measuredWith(highlighted(results))
}

// headline returns the figure that the chart and the wide tables show. For requests, it is both
// counts, because a ratio to a handful of requests says little. Otherwise it is the ratio.
func headline(r result) string {
	if r.Unit == probe.Requests {
		return short(r.Ours) + "/" + short(r.Theirs)
	}
	return fmt.Sprintf("%.2f", r.Ratio)
}

// summaryCell returns Wherry's figure for the README, followed by the ratio unless it counts
// requests.
func summaryCell(r result) string {
	if r.Unit == probe.Requests {
		return short(r.Ours)
	}
	return fmt.Sprintf("%s (%s×)", withUnit(r.Ours, r.Unit), headline(r))
}

// costPerResource returns a paragraph about a new project's extra CPU time, if that was measured.
// It assumes defaultResources.
func costPerResource(results []result) string {
	creation, hasCreation := find(results, "new project"+createPhase, probe.CPU)
	restart, hasRestart := find(results, "new project"+restartPhase, probe.CPU)
	if !hasCreation || !hasRestart {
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
		difference(creation), difference(restart))
}

// withUnit returns a figure with the symbol of its unit, if that has one.
func withUnit(figure float64, u probe.Unit) string {
	_, symbol, _ := strings.Cut(string(u), ",")
	return short(figure) + symbol
}
