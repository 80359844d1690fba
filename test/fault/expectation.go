// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// An expectation describes what the objects should look like after each step. It is learned from
// runs without a fault. Whatever differs between those runs is noise, and is not blamed on a fault.
type expectation struct {
	naming
	ignored  []*regexp.Regexp // from Scenario.Ignore
	restless map[place]bool   // fields that each poll changes
	written  []string         // the resources that are compared

	// runs[i][step] holds the objects of run i after a step, where step 0 is the initial state.
	// Only the first run is certain to have all resources and all steps.
	runs [][]listing

	// add derives these fields from runs.
	states   [][]state      // runs, normalized for comparison
	random   map[place]bool // fields that are always present, but with different values
	optional map[place]bool // objects and fields that only some runs have
	links    [][]link       // the relations between random values, by step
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

// add learns from a run without a fault, or from the steps of a run before its fault.
func (e *expectation) add(run []listing) {
	e.runs = append(e.runs, slices.Clone(run))
	if len(e.runs) > 1 {
		for step, l := range run {
			e.learn(e.runs[0][step], l)
		}
	}

	// Newly learned name patterns affect earlier runs too, so derive everything again.
	e.states, e.links, e.random, e.optional = make([][]state, len(e.runs)), nil, map[place]bool{}, map[place]bool{}
	for i, run := range e.runs {
		for step, l := range run {
			e.states[i] = append(e.states[i], e.state(l, e.written))
			e.addNoise(compare(e.states[0][step], e.states[i][step]))
		}
	}

	for step := range e.runs[0] {
		e.links = append(e.links, e.findLinks(step))
	}
}

// addNoise marks the differences between two runs without a fault as random or optional.
func (e *expectation) addNoise(changes []change) {
	for _, c := range changes {
		if c.field != "" && c.want != "" && c.got != "" {
			e.random[c.place] = true
			continue
		}
		e.optional[c.place] = true

		// If one field has vanished and another has appeared, their closest common parent is a map
		// or list with random keys. Make all of it optional.
		parent := ""
		for _, other := range changes {
			if p := commonPrefix(c.field, other.field); c.object == other.object && c.got == "" && other.want == "" && len(p) > len(parent) {
				parent = p
			}
		}
		parent = parentOf(parent)
		if parent != "" {
			e.optional[place{c.object, parent}] = true
		}
	}
}

// parentOf removes the last element from a field path.
func parentOf(field string) string { return field[:max(0, strings.LastIndexAny(field, ".["))] }

// excluded reports whether Scenario.Ignore covers p.
func (e *expectation) excluded(p place) bool {
	return slices.ContainsFunc(e.ignored, func(r *regexp.Regexp) bool { return r.MatchString(p.String()) })
}

// ignores reports whether p is left out of comparisons, for any reason.
func (e *expectation) ignores(p place) bool {
	for ancestor := p; ancestor.field != ""; ancestor.field = parentOf(ancestor.field) {
		if e.optional[ancestor] {
			return true
		}
	}
	return e.optional[p] || e.restless[p] || e.excluded(p)
}

// A moment is the point in a run at which its objects are compared.
type moment struct {
	step      int
	from      int     // the baseline for random values: step-1, or step itself after a restart
	before    listing // the objects at that baseline; nil if random values are free to change
	recreated bool    // objects were deleted and created again
	skipped   bool    // the controllers never saw the state after the previous step
}

// differences returns how the objects of the given resources in l deviate from what is expected at
// m. The likeliest cause comes first.
func (e *expectation) differences(m moment, l listing, resources []string) []change {
	want, got := e.states[0][m.step], e.state(l, resources)
	if !slices.Equal(resources, e.written) {
		want = e.state(e.runs[0][m.step], resources)
	}

	// Random values, and the serial IDs of recreated objects, may differ as long as they exist.
	changes := slices.DeleteFunc(compare(want, got), func(c change) bool {
		if e.ignores(c.place) {
			return true
		}
		if c.want == "" || c.got == "" {
			return false
		}
		return e.random[c.place] || (m.recreated && isSerial(c))
	})

	if m.skipped {
		// A state that the controllers never saw leaves no conditions, revisions or Jobs behind, so
		// most differences are legitimate. Report only resources that have too many objects
		// although this step should have removed some.
		return slices.DeleteFunc(changes, func(c change) bool {
			wantCount := len(e.runs[0][m.step][c.resource()])
			return c.field != "" || len(l[c.resource()]) <= wantCount || len(e.runs[0][m.step-1][c.resource()]) <= wantCount
		})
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

var digits = regexp.MustCompile(`\d+`)

// isSerial reports whether c is a difference between serial IDs from an external system, such as
// "disk-1" and "disk-2". A bare number counts only if the field's name ends in "id".
func isSerial(c change) bool {
	shape := digits.ReplaceAllString(c.want, "0")
	return shape == digits.ReplaceAllString(c.got, "0") && (shape != "0" || strings.HasSuffix(strings.ToLower(c.field), "id"))
}

// disagreement returns an error if the first two runs differ in which objects exist.
func (e *expectation) disagreement() error {
	for step, second := range e.states[1] {
		changes := slices.DeleteFunc(compare(e.states[0][step], second), func(c change) bool {
			return c.field != "" || e.excluded(c.place)
		})
		if len(changes) > 0 {
			return fmt.Errorf("two runs have different results in step %d, so there is no baseline to compare with:\n%s\n"+
				"Use Reset to clear external state, raise Settle for slow controllers, or add:\n%s", step, list(changes), ignoreLine(changes))
		}
	}
	return nil
}
