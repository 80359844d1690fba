// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// rounds is how often each library runs a script before a difference counts. If the two are alike, the chance that all
	// runs of one are worse than all runs of the other is at most 1 in 600 million.
	rounds = 16
	// variants is how many similar scripts tell a weakness from bad luck.
	variants = 32
	// slack covers pollPeriod and the latency of a few requests.
	slack = time.Second
)

// playBoth runs each library once. The round decides the jitter.
type playBoth func(round int) (ours, theirs *outcome)

// differences returns in what ways one run is worse than another: a description for each aspect.
func differences(ours, theirs *outcome) map[string]string {
	found := map[string]string{}
	if ours.ended < ours.length && theirs.ended == theirs.length {
		found["end"] = fmt.Sprintf("ends at %s, controller-runtime goes on", ours.ended.Round(time.Millisecond))
	}
	for goal, at := range theirs.goals {
		switch got := ours.reached(goal); {
		case got <= at+slack:
		case got == ours.length:
			found[goal] = fmt.Sprintf("never: %s, controller-runtime at %s", goal, at.Round(time.Millisecond))
		default:
			found[goal] = fmt.Sprintf("later: %s at %s, controller-runtime at %s", goal, got.Round(time.Millisecond), at.Round(time.Millisecond))
		}
	}
	if got, limit := ours.requestsBeside(theirs), theirs.requestsBefore(theirs.ended); got > 2*limit {
		found["requests"] = fmt.Sprintf("%d requests, controller-runtime %d", got, limit)
	}
	return found
}

// beyondJitter returns the differences that jitter does not explain: those between every run of Wherry and every run of
// controller-runtime. It also returns the first pair of runs, which the descriptions refer to.
func beyondJitter(play playBoth) (found map[string]string, ours, theirs *outcome) {
	ours, theirs = play(0)
	found = differences(ours, theirs)
	keep := func(again map[string]string) {
		maps.DeleteFunc(found, func(aspect, _ string) bool { return again[aspect] == "" })
	}
	allOurs, allTheirs := []*outcome{ours}, []*outcome{theirs}
	for round := 1; round < rounds && len(found) > 0; round++ {
		a, b := play(round)
		allOurs, allTheirs = append(allOurs, a), append(allTheirs, b)
		for i := range allOurs {
			keep(differences(a, allTheirs[i]))
			keep(differences(allOurs[i], b))
		}
	}
	return found, ours, theirs
}

// beyondLuck sorts the descriptions of differences by whether they hold in similar scripts. The quicker library can run into
// a fault that is over when the slower one comes. Such luck vanishes or changes sides when the faults last a little longer.
func beyondLuck(found map[string]string, playVariant playBoth) (worse, unlucky []string) {
	lost, won := map[string]int{}, map[string]int{}
	for round := 0; round < variants && len(found) > 0; round++ {
		ours, theirs := playVariant(round)
		for aspect := range differences(ours, theirs) {
			lost[aspect]++
		}
		for aspect := range differences(theirs, ours) {
			won[aspect]++
		}
	}
	for _, aspect := range slices.Sorted(maps.Keys(found)) {
		text := fmt.Sprintf("%s (of %d similar scripts, worse in %d and better in %d)", found[aspect], variants, lost[aspect], won[aspect])
		// Longer faults soon end both libraries, so an end is luck only if it changes sides.
		persists := lost[aspect] >= variants/4 || aspect == "end"
		if persists && lost[aspect] >= 4*won[aspect] {
			worse = append(worse, text)
		} else {
			unlucky = append(unlucky, text)
		}
	}
	return worse, unlucky
}
