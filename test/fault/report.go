// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/shellword"
	"github.com/wherry-dev/wherry/test/internal/failure"
)

// report is the result of an exploration.
type report struct {
	findings    []*finding
	once        []plan   // showed a problem that did not show again
	impossible  []plan   // the fault could not be made
	hints       []string // they fail nothing
	accepted    []string // the hints about errors with which a step ends
	orderHint   string   // names a list that was reordered in a run without a fault
	plans       int
	skipped     int   // by Scenario.Skip
	untried     int   // for lack of time
	interrupted error // the plan during which the time ran out, and how it ended
	seed        uint64
	began       time.Time
}

// finding is a problem, with the first plan that showed it.
type finding struct {
	plan    plan
	problem *problem
	trace   string
	same    []plan // others that showed it
}

func (r *report) addHints(more []string) {
	r.hints = append(r.hints, more...)
	slices.Sort(r.hints)
	r.hints = slices.Compact(r.hints)
}

// accept notes an error that fails nothing, because a controller may wait with it on purpose.
func (r *report) accept(hint string) {
	r.accepted = append(r.accepted, hint)
	r.addHints([]string{hint})
}

// find returns the finding with this problem, or nil.
func (r *report) find(p *problem) *finding {
	for _, f := range r.findings {
		// Values do not tell problems apart: they can be random, or have the error of the fault.
		if f.problem.withoutFault() == p.withoutFault() || len(p.changes) > 0 && slices.EqualFunc(f.problem.changes, p.changes, func(a, b change) bool { return a.place == b.place }) {
			return f
		}
	}
	return nil
}

// withoutFault returns the text of a problem, but only what precedes the error if a fault made that.
func (p *problem) withoutFault() string {
	if what, why, _ := strings.Cut(p.text, ": "); len(p.changes) == 0 && faultError.MatchString(why) {
		return what
	}
	return p.text
}

func (r *report) summary() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d plans in %s, seed %d: %d problems", r.plans, time.Since(r.began).Round(time.Second/10), r.seed, len(r.findings))
	if r.skipped > 0 {
		fmt.Fprintf(&b, ", %d plans skipped", r.skipped)
	}
	if len(r.impossible) > 0 {
		fmt.Fprintf(&b, "\n%d plans were impossible, because their request was not sent or their step needs the controllers:\n%s", len(r.impossible), list(r.impossible))
	}
	if len(r.once) > 0 {
		fmt.Fprintf(&b, "\n%d plans showed a problem that did not show again:\n%s", len(r.once), list(r.once))
	}
	for _, hint := range r.hints {
		fmt.Fprintf(&b, "\nhint: %s", hint)
	}
	return b.String()
}

// describe returns what to read about a finding of the named test.
func (f *finding) describe(test string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n", f.plan, f.problem)
	if f.plan.fault == createdAgain && strings.HasPrefix(f.problem.text, checkFails) {
		b.WriteString("This plan creates an object twice. If Check counts creations, compare them with fault.TimesCreated.\n")
	}
	fmt.Fprintf(&b, "What the controllers wrote:\n%s", f.trace)
	fmt.Fprintf(&b, "Run only this:\n    %s=%s go test -count=1 -run %s .\n",
		planVariable, shellword.Quote(f.plan.String()), shellword.Quote(failure.Pattern(test)))
	b.WriteString("If this is not a bug, add to the Scenario:\n")
	if line := ignoreLine(f.problem.changes); line != "" {
		fmt.Fprintf(&b, "%s // or\n", line)
	}
	skip := []string{f.plan.String()}
	for _, p := range f.same {
		skip = append(skip, p.String())
	}
	fmt.Fprintf(&b, "    Skip: %#v,\n", skip[:min(len(skip), maxLines)])
	if len(f.same) > 0 {
		fmt.Fprintf(&b, "The same with %d other plans:\n%s\n", len(f.same), list(f.same))
	}
	return b.String()
}

// ignoreLine returns the line of a Scenario that accepts the changes that a report lists, or "".
// It leaves out keep's hash, which is never the cause.
func ignoreLine(changes []change) string {
	var places []string
	for _, c := range changes[:min(len(changes), maxLines)] {
		if c.field != hashField {
			places = append(places, c.place.String())
		}
	}
	if len(places) == 0 {
		return ""
	}
	return fmt.Sprintf("    Ignore: %#v,", slices.Compact(places))
}

// maxRequests is how many writes a report shows, around the fault.
const maxRequests = 20

// describe returns the writes and outside calls of a run, by step, process and reconcile.
func (t *traffic) describe() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	reconciles := map[types.UID]int{}
	step, process, reconcile := 0, 0, types.UID("")
	hasFault := func(r *request) bool { return strings.HasPrefix(r.answer, faultMark) }
	// Of writes that change nothing, the first in a step says enough.
	shown := slices.DeleteFunc(slices.Clone(t.requests), func(r *request) bool {
		return !r.changed && r.code == http.StatusOK && r.inStep > 1 && !hasFault(r)
	})
	shown = slices.CompactFunc(shown, func(a, b *request) bool { return a.outside != nil && a.effect() == b.effect() }) // polls
	from := max(0, len(shown)-maxRequests)
	if at := slices.IndexFunc(shown, hasFault); at >= 0 {
		from = min(from, max(0, at-maxRequests/4))
	}
	for i, r := range shown {
		if reconciles[r.reconcile] == 0 && r.reconcile != "" {
			reconciles[r.reconcile] = len(reconciles) + 1
		}
		if i == from+maxRequests {
			fmt.Fprintf(&b, "    and %d more\n", len(shown)-i)
			break
		}
		if i < from {
			continue
		}
		if r.step != step || r.process != process || r.reconcile != reconcile {
			step, process, reconcile = r.step, r.process, r.reconcile
			fmt.Fprintf(&b, "    step %d, process %d", step, process)
			if reconcile != "" {
				fmt.Fprintf(&b, ", reconcile %d", reconciles[reconcile])
			}
			if r.cause != "" {
				fmt.Fprintf(&b, ", because %s", r.cause)
			}
			b.WriteString("\n")
		}
		fmt.Fprintf(&b, "        %s #%d: %s\n", r.name, r.inStep, r.answer)
	}
	return b.String()
}
