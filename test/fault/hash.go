// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"cmp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/internal/jsontree"
)

// hashField is the annotation in which package keep stores a hash of a child that has the Replace
// rule.
//
// Reporting only that this hash differs would not help the user, especially since it also covers
// fields that are not compared otherwise, such as times. The functions in this file therefore find
// the fields that caused the difference, called the hash's sources, so that reports can name them.
const hashField = ".metadata.annotations.wherry.dev/applied"

// resolveHashes replaces each difference in a hash with differences in the hash's sources, as
// returned by sourcesOf. It sorts the result so that the likeliest cause comes first.
func (e *expectation) resolveHashes(changes []change, sourcesOf func(hash change) []place) (resolved []change) {
	for _, c := range changes {
		if c.field != hashField {
			resolved = append(resolved, c)
			continue
		}

		sources := sourcesOf(c)
		switch {
		case len(sources) == 0:
			// No field explains the hash, so report the hash itself.
			resolved = append(resolved, c)
		case e.anyIgnoredOrReported(sources, changes):
			// A source is already reported, or the user chose to ignore it, so drop the hash.
		default:
			for _, p := range sources {
				resolved = append(resolved, change{place: p, broken: cmp.Or(c.broken, "has another value")})
			}
		}
	}

	sortChanges(resolved)
	return resolved
}

// anyIgnoredOrReported reports whether one of places is covered by Scenario.Ignore, or is among the
// reported changes.
func (e *expectation) anyIgnoredOrReported(places []place, reported []change) bool {
	for _, c := range reported {
		if slices.Contains(places, c.place) {
			return true
		}
	}
	return slices.ContainsFunc(places, e.excluded)
}

// hashSources returns the fields that can explain why a hash is not as expected at m. before is the
// state at m.from.
func (e *expectation) hashSources(hash change, m moment, before, got state) []place {
	firstRun := e.states[0]
	if hash.kind() != brokenRule {
		// The hash should be the same as in the first run.
		return e.sourcesBetweenRuns(hash.object, firstRun[m.step], got)
	}

	// The hash differs in every run, so we only checked whether it changes during the step.
	if stays(hash.place, before, got) {
		// It should have changed, so blame the fields that changed in the first run.
		return changedFields(hash.object, firstRun[m.from], firstRun[m.step])
	}
	// It should have stayed the same, so blame the fields that changed in this run.
	return changedFields(hash.object, before, got)
}

// sourcesBetweenRuns returns the fields that can explain why an object has different hashes in two
// runs. It leaves out fields that differ even between runs without a fault.
func (e *expectation) sourcesBetweenRuns(object string, want, got state) (sources []place) {
	for _, p := range changedFields(object, want, got) {
		// Skip a field that is equal after normalization, such as a UID, a generated name or an address.
		// Times are equal after normalization too, but keep them, because they are a likely source.
		normalized := got.at(p).plain
		if normalized == want.at(p).plain && !strings.Contains(normalized, someTime) {
			continue
		}

		// Keep a field that Scenario.Ignore covers, so that resolveHashes excuses the hash too.
		isCompared := !e.noise.random[p] && !e.ignores(p)
		if isCompared || e.excluded(p) {
			sources = append(sources, p)
		}
	}
	return sources
}

// changedFields returns the sorted fields of an object whose exact values differ between two
// states. It leaves out the status, the hash, and the object's own UID wherever that appears.
func changedFields(object string, before, after state) (places []place) {
	if len(before[object]) != 1 || len(after[object]) != 1 {
		return nil
	}

	old, current := before[object][0], after[object][0]
	for _, field := range jsontree.Differences(old, current) {
		p := place{object, field}
		isOwnUID := current[field].raw == current[uidField].raw
		if field == hashField || p.inStatus() || isOwnUID {
			continue
		}
		if current[field].raw != old[field].raw {
			places = append(places, p)
		}
	}
	return places
}
