// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// row is a measurement that can run by itself. The part of its name before a colon names its table.
type row struct {
	name    string
	measure func(*bench) ([]result, error)
	// onDemand rows take minutes, or answer a narrow question. They run only if they are selected.
	onDemand bool
}

// matches reports whether pick selects the row.
func (r row) matches(pick *regexp.Regexp) bool {
	return pick.MatchString(r.name)
}

const (
	applyRow          = "operator: Apply"
	dayRow            = "operator: a day"
	bundleRow         = "hard cases: large children"
	bundleSettingsRow = "hard cases: other settings for children"
)

// rows returns all rows. Neighbours with the same number of resources share a cluster.
func rows() []row {
	return []row{
		{name: "operator: CreateOrUpdate", measure: createOrUpdate.measure, onDemand: true},
		{name: applyRow, measure: apply.measure},
		{name: "operator: hand-written, compares first", measure: comparesFirst.measure},
		{name: projectsRow, measure: measureProjects},
		{name: dayRow, measure: measureDay},
		{name: "cache", measure: measureCache},
		{name: "cache: unstructured", measure: measureUnstructured},
		{name: "cache: CRDs", measure: inOwnCluster(measureCRDs)},
		{name: "cache: with a handler", measure: measureFillWithHandler, onDemand: true},
		{name: "service", measure: measureService},
		{name: "busy cache", measure: busyTable.measure},
		{name: "busy cache: custom resources", measure: appEventsTable.measure},
		{name: "hard cases", measure: hardTable.measure},
		{name: "hard cases: late handler", measure: lateHandlerTable.measure},
		{name: "hard cases: field and label", measure: fieldAndLabelTable.measure, onDemand: true},
		{name: "hard cases: constant use", measure: constantUseTable.measure},
		{name: "hard cases: resync", measure: resyncTable.measure},
		{name: peaksRow, measure: peaksTable.measure},
		{name: bundleRow, measure: inOwnCluster(measureBundle)},
		{name: bundleSettingsRow, measure: inOwnCluster(measureBundleSettings), onDemand: true},
		{name: "garbage collector", measure: collectorTable.measure},
		{name: "few resources", measure: measureSmallCluster},
		{name: "binary size", measure: measureSizes},
		{name: "start", measure: measureStart},
		{name: "Secrets", measure: measureSecrets},
		{name: "admission", measure: measureAdmission},
		{name: "defaulter", measure: measureDefaulter},
		{name: "build", measure: measureColdBuild, onDemand: true},
		{name: "growth", measure: measureGrowth, onDemand: true},
	}
}

// rowNames lists the rows for a message.
func rowNames() string {
	var names []string
	for _, r := range rows() {
		names = append(names, strconv.Quote(r.name))
	}
	return strings.Join(names, ", ")
}

// result is a figure for both libraries.
type result struct {
	Row    string     `json:"row"`
	Name   string     `json:"name"`
	Unit   probe.Unit `json:"unit"`
	Ours   float64    `json:"ours"`
	Theirs float64    `json:"theirs"`
	Ratio  float64    `json:"ratio"` // 0 if Theirs is 0
	// Pairs is set for a CPU time from at least leastPairs alternating pairs of runs.
	Pairs pairs `json:"pairs,omitzero"`
	// Setup names the version of Go and the machine. With -keep, it can differ between rows.
	Setup string `json:"setup,omitempty"`
}

var heading = fmt.Sprintf("Wherry is compared with controller-runtime (\"other\"), or for growth with itself at a tenth of the size.\n"+
	"%-56s %-18s %8s %8s %6s", "", "", "Wherry", "other", "ratio")

func (r result) String() string {
	figures := fmt.Sprintf("%-56s %-18s %8s %8s", r.Name, r.Unit, short(r.Ours), short(r.Theirs))
	if r.Theirs == 0 {
		return figures
	}
	return fmt.Sprintf("%s %6.2f%s", figures, r.Ratio, r.Pairs.suffix())
}

// samples has the figures of each round of one side.
type samples []probe.Figures

func (s samples) median(u probe.Unit) float64 {
	var all []float64
	for _, one := range s {
		all = append(all, one[u])
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// compare returns the medians of each unit that was measured, and nothing if ours has no round.
func compare(name string, ours, theirs samples) (results []result) {
	if len(ours) == 0 {
		return nil
	}
	for _, u := range probe.Units {
		if _, ok := ours[0][u]; !ok {
			continue
		}
		r := result{Name: name, Unit: u, Ours: ours.median(u), Theirs: theirs.median(u), Pairs: pairsOf(u, ours, theirs)}
		if r.Theirs != 0 { // JSON has no infinity
			r.Ratio = r.Ours / r.Theirs
		}
		results = append(results, r)
	}
	return results
}

// find returns the result with the given name and unit, and reports whether there is one.
func find(results []result, name string, u probe.Unit) (result, bool) {
	i := slices.IndexFunc(results, func(r result) bool { return r.Name == name && r.Unit == u })
	if i < 0 {
		return result{}, false
	}
	return results[i], true
}

// inTurns measures both sides alternately, and compares them.
func inTurns[Side any](name string, rounds int, ours, theirs Side, measure func(Side) (probe.Figures, error)) ([]result, error) {
	var both [2]samples
	for range rounds {
		for i, side := range []Side{ours, theirs} {
			one, err := measure(side)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			both[i] = append(both[i], one)
		}
	}
	return compare(name, both[0], both[1]), nil
}
