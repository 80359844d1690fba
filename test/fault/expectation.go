// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// expectation is what runs without a fault have shown about the objects after each step.
type expectation struct {
	naming
	ignored  []*regexp.Regexp // from Scenario.Ignore
	restless map[place]bool   // fields that each poll changes
	written  []string         // the resources that are compared
	runs     [][]listing      // before the first step, and after each; the first run has all resources and all steps

	// These follow from runs:
	states   [][]state
	random   map[place]bool // fields that are always there, with different values
	optional map[place]bool // objects and fields that only some runs have
	links    [][]link       // by step
}

func newExpectation(ignore []string) *expectation {
	e := &expectation{naming: naming{map[string][]string{}, map[string]bool{}}, restless: map[place]bool{}}
	for _, text := range ignore {
		if strings.HasPrefix(text, ".") {
			text = "*: " + text
		}
		if resource, field, ok := strings.Cut(text, ": "); ok && !strings.Contains(resource, " ") {
			text = resource + " *: " + field
		}
		below := `($|[ :])`
		if strings.Contains(text, ": ") {
			below = `($|[.[])`
		}
		e.ignored = append(e.ignored, wildcard(text, below))
	}
	return e
}

// wildcard compiles a text in which * stands for anything. end is the expression that must follow it.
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

func (e *expectation) addNoise(changes []change) {
	for _, c := range changes {
		if c.field != "" && c.want != "" && c.got != "" {
			e.random[c.place] = true
			continue
		}
		e.optional[c.place] = true
		// If one field has taken the place of another, their map or list has random keys.
		parent := ""
		for _, other := range changes {
			if p := commonPrefix(c.field, other.field); c.object == other.object && c.got == "" && other.want == "" && len(p) > len(parent) {
				parent = p
			}
		}
		if parent = parentOf(parent); parent != "" {
			e.optional[place{c.object, parent}] = true
		}
	}
}

func parentOf(field string) string { return field[:max(0, strings.LastIndexAny(field, ".["))] }

// excluded reports whether Scenario.Ignore has a place.
func (e *expectation) excluded(p place) bool {
	return slices.ContainsFunc(e.ignored, func(r *regexp.Regexp) bool { return r.MatchString(p.String()) })
}

// ignores reports whether nothing is expected of a place.
func (e *expectation) ignores(p place) bool {
	for above := p; above.field != ""; above.field = parentOf(above.field) {
		if e.optional[above] {
			return true
		}
	}
	return e.optional[p] || e.restless[p] || e.excluded(p)
}

// moment says where a run is when its objects are compared.
type moment struct {
	step      int
	from      int     // an earlier step of the run, or the same one before a restart
	before    listing // the objects after that step; nil if random values may have changed since
	recreated bool    // objects were deleted and created again
	skipped   bool    // the controllers have not seen the step before
}

// differences returns what is wrong with the objects of some resources, the deciding difference first.
func (e *expectation) differences(m moment, l listing, resources []string) []change {
	want, got := e.states[0][m.step], e.state(l, resources)
	if !slices.Equal(resources, e.written) {
		want = e.state(e.runs[0][m.step], resources)
	}
	changes := slices.DeleteFunc(compare(want, got), func(c change) bool {
		return e.ignores(c.place) || c.want != "" && c.got != "" && (e.random[c.place] || m.recreated && isSerial(c))
	})
	if m.skipped {
		// A state that was never seen leaves no conditions, revisions or Jobs. But what the last step removes must go all the same.
		return slices.DeleteFunc(changes, func(c change) bool {
			wanted := len(e.runs[0][m.step][c.resource()])
			return c.field != "" || len(l[c.resource()]) <= wanted || len(e.runs[0][m.step-1][c.resource()]) <= wanted
		})
	}
	changes = append(changes, e.brokenLinks(m.step, got)...)
	if !m.recreated {
		changes = append(changes, e.wrongFrames(m.step, got)...)
	}
	if m.before != nil {
		changes = append(changes, e.wrongCourse(m.from, m.step, e.state(m.before, resources), got)...)
	}
	sortChanges(changes)
	return changes
}

var digits = regexp.MustCompile(`\d+`)

// isSerial reports whether a difference is that of IDs such as "disk-1" and "disk-2", which an external system counts.
func isSerial(c change) bool {
	shape := digits.ReplaceAllString(c.want, "0")
	return shape == digits.ReplaceAllString(c.got, "0") && (shape != "0" || strings.HasSuffix(strings.ToLower(c.field), "id"))
}

// disagreement returns an error if the first two runs have different objects.
func (e *expectation) disagreement() error {
	for step, second := range e.states[1] {
		changes := slices.DeleteFunc(compare(e.states[0][step], second), func(c change) bool { return c.field != "" || e.excluded(c.place) })
		if len(changes) > 0 {
			return fmt.Errorf("two runs end differently in step %d, so nothing can be compared:\n%s\n"+
				"Use Reset for what outlives a run, a longer Settle for what takes time, or:\n%s", step, list(changes), ignoreLine(changes))
		}
	}
	return nil
}
