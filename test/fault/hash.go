// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// hashField is where keep stores a hash of a child with the rule Replace. It changes with any other
// field, even with one that is not compared, such as a time. A report names that field instead.
const hashField = ".metadata.annotations.wherry.dev/applied"

// resolveHashes replaces each change of a hash with changes of the fields that sourcesOf returns
// for it. It drops the change if one of those fields is in changes already, or if Scenario.Ignore
// covers one. It keeps a change that no field explains. The likeliest cause comes first.
func (e *expectation) resolveHashes(changes []change, sourcesOf func(hash change) []place) (resolved []change) {
	isAccountedFor := func(p place) bool {
		return e.excluded(p) || slices.ContainsFunc(changes, func(c change) bool { return c.place == p })
	}

	for _, c := range changes {
		var sources []place
		if c.field == hashField {
			sources = sourcesOf(c)
		}

		switch {
		case len(sources) == 0:
			resolved = append(resolved, c)
		case !slices.ContainsFunc(sources, isAccountedFor):
			for _, p := range sources {
				resolved = append(resolved, change{place: p, broken: cmp.Or(c.broken, "has another value")})
			}
		}
	}

	sortChanges(resolved)
	return resolved
}

// hashSources returns the fields that can explain why a hash is not as expected at m. before is the
// state at m.from.
func (e *expectation) hashSources(hash change, m moment, before, got state) []place {
	usual := e.states[0]
	switch {
	case hash.broken == "":
		// The hash is compared with that of another run, where UIDs and random values differ anyway.
		return slices.DeleteFunc(changedFields(hash.object, usual[m.step], got), func(p place) bool {
			plain := got.at(p).plain
			isAlias := plain == usual[m.step].at(p).plain && !strings.Contains(plain, someTime)
			if isAlias {
				return true
			}
			if e.excluded(p) {
				return false
			}
			return e.random[p] || e.ignores(p)
		})
	case stays(hash.place, before, got):
		return changedFields(hash.object, usual[m.from], usual[m.step])
	default:
		return changedFields(hash.object, before, got)
	}
}

// changedFields returns the sorted fields of an object whose exact values differ between two
// states. It leaves out the status, the hash, and the object's own UID wherever that appears.
func changedFields(object string, before, after state) (places []place) {
	if len(before[object]) != 1 || len(after[object]) != 1 {
		return nil
	}

	old, current := before[object][0], after[object][0]
	for _, field := range slices.Sorted(maps.Keys(merged(old, current))) {
		p, raw := place{object, field}, current[field].raw
		if raw != old[field].raw && raw != current[uidField].raw && field != hashField && !p.inStatus() {
			places = append(places, p)
		}
	}
	return places
}
