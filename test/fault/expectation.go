// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// An expectation describes what the objects should look like after each step of a scenario. Explore
// learns it by running the scenario without a fault, and then checks the runs with a fault against
// it.
//
// Even correct runs differ in some ways, for example in a generated password. Whatever differs
// between the runs without a fault is treated as noise, and is not blamed on a fault.
type expectation struct {
	naming
	ignored  []*regexp.Regexp // from Scenario.Ignore
	restless map[place]bool   // fields that each poll changes
	written  []string         // the resources that are compared

	// runs[i][step] holds the objects of run i after a step, where step 0 is the initial state.
	// Only the first run is certain to have all resources and all steps.
	runs [][]listing

	// add derives these fields from runs.
	states [][]state // runs, normalized for comparison
	noise  noise
	links  [][]link // the relations between random values, by step
}

// newExpectation returns an empty expectation that ignores the entries of Scenario.Ignore.
func newExpectation(ignore []string) *expectation {
	e := &expectation{
		naming:   naming{patterns: map[string][]string{}, fixed: map[objectName]bool{}},
		restless: map[place]bool{},
	}
	for _, text := range ignore {
		// Expand ".field" and "resource: .field" to the full form "resource name: .field".
		if strings.HasPrefix(text, ".") {
			text = "*: " + text
		}
		if resource, field, ok := strings.Cut(text, ": "); ok && !strings.Contains(resource, " ") {
			text = resource + " *: " + field
		}

		// An entry also covers everything inside what it names, but must end at a separator.
		boundary := `($|[ :])`
		if strings.Contains(text, ": ") {
			boundary = `($|[.[])`
		}
		e.ignored = append(e.ignored, wildcard(text, boundary))
	}
	return e
}

// wildcard compiles a pattern in which * matches any text. The match is anchored at the start, and
// must be followed by the regular expression end.
func wildcard(text, end string) *regexp.Regexp {
	return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(text, "*")), `\*`, ".*") + end)
}

// add refines the expectation with the objects that another run had after each step. Pass either a
// run without a fault, or only those steps of a run that came before its fault.
func (e *expectation) add(run []listing) {
	e.runs = append(e.runs, slices.Clone(run))
	if len(e.runs) > 1 {
		for step, l := range run {
			e.learn(e.runs[0][step], l)
		}
	}

	// The new run may have revealed that some names are random, which changes how the earlier runs are
	// normalized too. So derive everything again.
	e.states = e.normalizeRuns()
	e.noise = findNoise(e.states)

	// The links come last, because findLinks reads both e.states and e.noise.
	e.links = make([][]link, len(e.runs[0]))
	for step := range e.links {
		e.links[step] = e.findLinks(step)
	}
}

func (e *expectation) normalizeRuns() [][]state {
	states := make([][]state, len(e.runs))
	for i, run := range e.runs {
		for _, l := range run {
			states[i] = append(states[i], e.state(l, e.written))
		}
	}
	return states
}

// noise holds the objects and fields that differ even between runs without a fault.
type noise struct {
	random   map[place]bool // fields that are always present, but with different values
	optional map[place]bool // objects and fields that only some runs have
}

// findNoise compares each run with the first one, step by step.
func findNoise(runs [][]state) noise {
	n := noise{random: map[place]bool{}, optional: map[place]bool{}}
	for _, run := range runs[1:] {
		for step, s := range run {
			n.mark(compare(runs[0][step], s))
		}
	}
	return n
}

// mark records the differences between two runs without a fault as random or optional.
func (n noise) mark(changes []change) {
	for _, c := range changes {
		if c.kind() == wrongValue {
			n.random[c.place] = true
		} else {
			n.optional[c.place] = true
		}

		// If one field is missing and another is extra, assume that they are entries of a map or list
		// with random keys. Treat their closest common parent as optional, with everything in it.
		if c.kind() == missingField {
			if parent := parentSharedWithExtraField(c.place, changes); parent != "" {
				n.optional[place{c.object, parent}] = true
			}
		}
	}
}

// parentSharedWithExtraField returns the path of the closest parent of p that also contains a field
// that changes lists as extra. It returns "" if there is none.
func parentSharedWithExtraField(p place, changes []change) string {
	longest := ""
	for _, c := range changes {
		if c.object != p.object || c.kind() != extraField {
			continue
		}
		if prefix := commonPrefix(p.field, c.field); len(prefix) > len(longest) {
			longest = prefix
		}
	}
	return parentOf(longest)
}

// parentOf removes the last element from a field path.
func parentOf(field string) string { return field[:max(0, strings.LastIndexAny(field, ".["))] }

// excluded reports whether Scenario.Ignore covers p.
func (e *expectation) excluded(p place) bool {
	return slices.ContainsFunc(e.ignored, func(r *regexp.Regexp) bool { return r.MatchString(p.String()) })
}

// ignores reports whether p is left out of comparisons: because only some runs have it or one of
// its parents, because every poll changes it, or because Scenario.Ignore covers it.
func (e *expectation) ignores(p place) bool {
	for ancestor := p; ancestor.field != ""; ancestor.field = parentOf(ancestor.field) {
		if e.noise.optional[ancestor] {
			return true
		}
	}
	return e.noise.optional[p] || e.restless[p] || e.excluded(p)
}

// A moment describes the point in a run at which its objects are compared with the expectation, and
// the circumstances that affect which differences are acceptable there.
type moment struct {
	step      int
	from      int     // the baseline for random values: step-1, or step itself after a restart
	before    listing // the objects at that baseline; nil if random values are free to change
	recreated bool    // objects were deleted and created again
	skipped   bool    // the controllers never saw the state after the previous step
}

// differences checks the objects in l against the expectation for moment m, and returns the
// deviations with the likeliest cause first. It looks only at the given resources.
//
// Ordinary fields are compared with those of the first run without a fault. Random values are
// checked indirectly, as random.go describes.
func (e *expectation) differences(m moment, l listing, resources []string) []change {
	want, got := e.wantedState(m.step, resources), e.state(l, resources)
	changes := slices.DeleteFunc(compare(want, got), func(c change) bool { return e.tolerates(c, m) })

	// If the controllers never saw the previous step, they created none of the conditions, revisions
	// or Jobs that it normally leaves behind. Most differences are then legitimate, so look only for
	// objects that should have been removed.
	if m.skipped {
		return e.leftoverObjects(m.step, l, changes)
	}

	// Random values cannot be compared directly, so check how they behave.
	changes = append(changes, e.brokenLinks(m.step, got)...)
	if !m.recreated {
		changes = append(changes, e.wrongSurroundings(m.step, got)...)
	}
	var before state
	if m.before != nil {
		before = e.state(m.before, resources)
		changes = append(changes, e.wronglyKeptOrChanged(m.from, m.step, before, got)...)
	}

	return e.resolveHashes(changes, func(hash change) []place { return e.hashSources(hash, m, before, got) })
}

// wantedState returns the objects of the given resources after a step of the first run.
func (e *expectation) wantedState(step int, resources []string) state {
	if slices.Equal(resources, e.written) {
		return e.states[0][step] // already normalized
	}
	return e.state(e.runs[0][step], resources)
}

// tolerates reports whether the difference c is acceptable at moment m.
func (e *expectation) tolerates(c change, m moment) bool {
	if e.ignores(c.place) {
		return true
	}

	// A field may have a different value if it is random, or if it is a serial ID and the objects were
	// recreated. It must not be missing or extra, though.
	if c.kind() != wrongValue {
		return false
	}
	return e.noise.random[c.place] || (m.recreated && isSerial(c))
}

// leftoverObjects narrows changes down to the objects that step failed to remove. It keeps a wrong
// object count only if the step normally reduces the number of objects of that resource, and l has
// more of them than expected.
func (e *expectation) leftoverObjects(step int, l listing, changes []change) (leftovers []change) {
	firstRun := e.runs[0]
	for _, c := range changes {
		if c.kind() != wrongCount {
			continue
		}

		resource := c.resource()
		previousCount := len(firstRun[step-1][resource])
		wantCount := len(firstRun[step][resource])
		gotCount := len(l[resource])
		if wantCount < previousCount && gotCount > wantCount {
			leftovers = append(leftovers, c)
		}
	}
	return leftovers
}

var digits = regexp.MustCompile(`\d+`)

// isSerial reports whether c is a difference between serial IDs from an external system, such as
// "disk-1" and "disk-2". A bare number counts only if the field's name ends in "id".
func isSerial(c change) bool {
	shape := digits.ReplaceAllString(c.want, "0")
	if shape != digits.ReplaceAllString(c.got, "0") {
		return false
	}

	isBareNumber := shape == "0"
	return !isBareNumber || strings.HasSuffix(strings.ToLower(c.field), "id")
}

// disagreement returns an error if the first two runs without a fault don't even produce the same
// objects. The scenario is then not repeatable enough to check other runs against.
func (e *expectation) disagreement() error {
	for step, second := range e.states[1] {
		changes := slices.DeleteFunc(compare(e.states[0][step], second), func(c change) bool {
			return c.kind() != wrongCount || e.excluded(c.place)
		})
		if len(changes) > 0 {
			return fmt.Errorf("two runs have different results in step %d, so there is no baseline to compare with:\n%s\n"+
				"Use Reset to clear external state, raise Settle for slow controllers, or add:\n%s", step, list(changes), ignoreLine(changes))
		}
	}
	return nil
}
