// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// projectsPerFigure is how many neighbouring highlights show the same figure.
const projectsPerFigure = 3

// highlights are the figures in the README and in the chart. Each is listed for the migrated
// project, the new project, and the new project with cached Secrets, in that order. They include
// the figures in which Wherry is worse. A CPU time belongs here only if it is measured in at least
// leastPairs pairs.
var highlights = []struct {
	label, name string
	unit        probe.Unit
}{
	{"live heap: migrated project", "migrated project: restart", probe.Heap},
	{"live heap: new project", "new project: restart", probe.Heap},
	{"live heap: new project, cached Secrets", cachedSecretsRestart, probe.Heap},
	{"peak memory: migrated project", "migrated project: restart", probe.Peak},
	{"peak memory: new project", "new project: restart", probe.Peak},
	{"peak memory: new project, cached Secrets", cachedSecretsRestart, probe.Peak},
	{"binary: migrated project", "migrated project", probe.Size},
	{"binary: new project", "new project", probe.Size},
	{"binary: new project, cached Secrets", "new project", probe.Size}, // the same binary
	{"CPU time of a restart: migrated project", "migrated project: restart", probe.CPU},
	{"CPU time of a restart: new project", "new project: restart", probe.CPU},
	{"CPU time of a restart: new project, cached Secrets", cachedSecretsRestart, probe.CPU},
	{"requests of a restart: migrated project", "migrated project: restart", probe.Requests},
	{"requests of a restart: new project", "new project: restart", probe.Requests},
	{"requests of a restart: new project, cached Secrets", cachedSecretsRestart, probe.Requests},
}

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

// summary returns the README's table of the highlighted results, and the sentences below it.
func summary(highlighted []result) string {
	var b strings.Builder
	b.WriteString("| | controller-runtime | migrated to Wherry | rewritten as a new project |\n")
	b.WriteString("|---|--:|--:|--:|\n")

	withCachedSecrets := map[probe.Unit]result{}
	for projects := range slices.Chunk(highlighted, projectsPerFigure) {
		migrated, fresh, freshCached := projects[0], projects[1], projects[2]
		withCachedSecrets[freshCached.Unit] = freshCached

		// All projects are compared with the same runs of controller-runtime.
		theirs := withUnit(migrated.Theirs, migrated.Unit)
		title, _, _ := strings.Cut(migrated.Name, ":")
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", title, theirs, summaryCell(migrated), summaryCell(fresh))
	}

	fmt.Fprintf(&b, "\nIf the new project caches Secrets, its restart takes %s requests and %s of CPU time.\n",
		summaryCell(withCachedSecrets[probe.Requests]), summaryCell(withCachedSecrets[probe.CPU]))
	return b.String() + measuredWith(highlighted)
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
	indexOf := func(name string) int {
		return slices.IndexFunc(results, func(r result) bool { return r.Name == name && r.Unit == probe.CPU })
	}
	creation, restart := indexOf("new project: create"), indexOf("new project: restart")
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
		difference(results[creation]), difference(results[restart]))
}

// withUnit returns a figure with the symbol of its unit, if that has one.
func withUnit(figure float64, u probe.Unit) string {
	_, symbol, _ := strings.Cut(string(u), ",")
	return short(figure) + symbol
}
