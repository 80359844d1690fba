// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// This file decides whether Wherry ("ours") did worse than controller-runtime ("theirs"). It
// compares one pair of runs, and then rules out jitter and bad luck as the cause of a difference.

const (
	// rounds is how often each library runs a script before a difference counts. If the two are
	// alike, the chance that all runs of one are worse is at most 1 in 600 million.
	rounds = 16
	// variants is the number of similar scripts that tell a weakness from bad luck.
	variants = 32
	// slack is how much later Wherry may reach a goal. It covers pollPeriod and a few requests.
	slack = time.Second
)

// differences describes each aspect in which one run is worse than another. A key is the name of a
// goal, endAspect or requestsAspect.
type differences map[string]string

const (
	endAspect      = "end"
	requestsAspect = "requests"
)

// A runPair runs each library once. The round decides the jitter.
type runPair func(round int) (ours, theirs *outcome)

// compareRuns returns the aspects in which ours is worse than theirs.
func compareRuns(ours, theirs *outcome) differences {
	found := differences{}
	if ours.endedEarly() && !theirs.endedEarly() {
		found[endAspect] = fmt.Sprintf("ends at %s, controller-runtime goes on", rounded(ours.ended))
	}

	for goal, theirTime := range theirs.goals {
		ourTime := ours.timeOfGoal(goal)
		if ourTime <= theirTime+slack {
			continue
		}
		if ourTime == ours.length {
			found[goal] = fmt.Sprintf("never: %s, controller-runtime at %s", goal, rounded(theirTime))
		} else {
			found[goal] = fmt.Sprintf("later: %s at %s, controller-runtime at %s",
				goal, rounded(ourTime), rounded(theirTime))
		}
	}

	ourRequests := ours.requestsWhileActive(theirs)
	theirRequests := theirs.requestsBefore(theirs.ended)
	if ourRequests > 2*theirRequests {
		found[requestsAspect] = fmt.Sprintf("%d requests, controller-runtime %d", ourRequests, theirRequests)
	}
	return found
}

func rounded(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// keepCommon removes the aspects that other does not have.
func (d differences) keepCommon(other differences) {
	maps.DeleteFunc(d, func(aspect, _ string) bool { return other[aspect] == "" })
}

// differencesBeyondJitter returns the aspects in which every run of Wherry is worse than every run
// of controller-runtime. It also returns the first pair of runs, which the descriptions refer to.
func differencesBeyondJitter(runBoth runPair) (found differences, ours, theirs *outcome) {
	ours, theirs = runBoth(0)
	found = compareRuns(ours, theirs)

	allOurs, allTheirs := []*outcome{ours}, []*outcome{theirs}
	for round := 1; round < rounds && len(found) > 0; round++ {
		newOurs, newTheirs := runBoth(round)
		allOurs = append(allOurs, newOurs)
		allTheirs = append(allTheirs, newTheirs)
		for i := range allOurs {
			found.keepCommon(compareRuns(newOurs, allTheirs[i]))
			found.keepCommon(compareRuns(allOurs[i], newTheirs))
		}
	}
	return found, ours, theirs
}

// separateBadLuck splits the descriptions of differences by whether they hold in similar scripts.
// The quicker library can run into a fault that is over when the slower one arrives. Such luck
// vanishes or changes sides when the faults last a little longer.
func separateBadLuck(found differences, runSimilar runPair) (worse, unlucky []string) {
	if len(found) == 0 {
		return nil, nil
	}

	losses, wins := map[string]int{}, map[string]int{} // of Wherry, by aspect
	for round := range variants {
		ours, theirs := runSimilar(round)
		for aspect := range compareRuns(ours, theirs) {
			losses[aspect]++
		}
		for aspect := range compareRuns(theirs, ours) {
			wins[aspect]++
		}
	}

	for _, aspect := range slices.Sorted(maps.Keys(found)) {
		text := fmt.Sprintf("%s (of %d similar scripts, worse in %d and better in %d)",
			found[aspect], variants, losses[aspect], wins[aspect])
		// Longer faults soon end both libraries, so an early end is luck only if it changes sides.
		persists := losses[aspect] >= variants/4 || aspect == endAspect
		oneSided := losses[aspect] >= 4*wins[aspect]
		if persists && oneSided {
			worse = append(worse, text)
		} else {
			unlucky = append(unlucky, text)
		}
	}
	return worse, unlucky
}
