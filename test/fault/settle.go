// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// timing has the waits that follow from Scenario.Settle.
type timing struct {
	quiet    time.Duration // without a change, after which nothing is expected any more
	patience time.Duration // the same while the controllers poll or retry, or the cluster has work left
	horizon  time.Duration // the longest RequeueAfter whose real time is waited for
}

func timingFor(settle time.Duration) timing {
	return timing{settle, min(5*settle, settle+4*time.Second), min(11*settle, settle+10*time.Second)}
}

// minLooks is how often the objects are read before they count as unchanged. This takes longer on a busy machine, as all else does.
const minLooks = 8

// settling is one wait for the end of a step.
type settling struct {
	*run
	began   time.Time
	last    state
	moved   []change      // what changed last
	since   time.Time     // when that was
	looks   int           // since then
	due     time.Time     // of the runs that were planned then
	moves   map[place]int // how often fields have changed
	hurried time.Time
}

// settle waits until the objects are as they should be, and keeps them. It is a problem if they stop changing before.
func (r *run) settle(ctx context.Context, m moment) error {
	s := &settling{run: r, began: time.Now(), moves: map[place]int{}}
	limit := deadline.Limit(r.limit)
	for end := s.began.Add(limit); ; {
		// Read this before the wait: the fault may come just after it, and then only the next round shows its effects.
		faultIsDue := r.traffic.faultIsDue(m.step)
		a, err := r.wait(ctx, minQuiet, end)
		if err != nil {
			return err
		}
		if time.Now().After(end) {
			return s.unrest(a, limit)
		}
		// The objects can look right too early, because they show neither an outside call nor a write that Ignore hides.
		effectIsDue := r.traffic.effects()[m.step].lacks(r.usualEffects[m.step])
		l, err := r.objects.read(ctx, r.listed())
		if r.process.ctx.Err() != nil { // the fault came meanwhile
			continue
		}
		if err != nil {
			return err
		}
		s.note(l, a)
		wrong := r.judge(ctx, m, l, a)
		switch right := wrong == nil && !r.isFirst() && !m.skipped && !faultIsDue && !effectIsDue; {
		case right && r.needsAnotherRun(m.step) && len(a.planned) > 0 && s.hurried.IsZero():
			s.hurry(a, time.Time{})
		case right || s.ended(l, a, wrong):
			return r.conclude(ctx, m.step, l, a, wrong)
		case min(time.Since(s.since), time.Since(s.hurried)) > r.timing.quiet/4:
			s.hurry(a, time.Now().Add(r.timing.quiet))
		}
		time.Sleep(min(time.Since(s.since)/4, 200*time.Millisecond))
	}
}

// needsAnotherRun reports whether a step is not over although the objects are right: the next try after a fault may do the harm,
// and only a poll notices a step that has changed nothing but an outside system.
func (r *run) needsAnotherRun(step int) bool {
	return r.traffic.faultIn(step) || step > 0 && len(r.steps.written[step]) == 0
}

func (s *settling) hurry(a activity, after time.Time) {
	s.process.manager.Load().hurry(a.planned, after)
	s.hurried = time.Now()
}

// note finds out whether the objects have changed. Requests do not tell: a poll may write the time again and again.
func (s *settling) note(l listing, a activity) {
	now := s.expected.state(l, s.listed())
	moved := slices.DeleteFunc(compare(s.last, now), func(c change) bool { return s.expected.restless[c.place] || s.expected.excluded(c.place) })
	if s.looks++; s.last != nil && len(moved) == 0 {
		return
	}
	s.last, s.moved, s.since, s.looks, s.due = now, moved, time.Now(), 0, time.Time{}
	for _, p := range a.planned {
		if p.due.After(s.due) && time.Until(p.due) < s.timing.horizon {
			s.due = p.due
		}
	}
	if !s.isFirst() || len(a.planned) == 0 {
		return
	}
	for _, c := range moved { // such as a counter of polls, or a measurement
		reports := c.inStatus() || strings.HasPrefix(c.field, ".metadata.annotations.")
		if s.moves[c.place]++; reports && s.moves[c.place] > 5 && time.Since(s.began) > s.timing.horizon {
			s.expected.restless[c.place] = true
		}
	}
}

// ended reports whether there is nothing left to wait for.
func (s *settling) ended(l listing, a activity, wrong *problem) bool {
	switch unchanged := time.Since(s.since); {
	case unchanged < s.timing.quiet || s.looks < minLooks:
		return false
	case wrong != nil && s.report.find(wrong) != nil: // the test fails for this anyway
		return true
	case len(a.planned) > 0 || l.unfinished(s.env.Cluster):
		return unchanged >= s.timing.patience && time.Since(s.due) >= s.timing.quiet
	}
	return s.traffic.quietFor() >= s.timing.quiet/4 // without a poll, writes of the time are a loop
}

func (s *settling) unrest(a activity, limit time.Duration) error {
	if a.busy != "" || len(s.moved) == 0 {
		return problemf("the controllers do not come to rest within %s: %s", limit, cmp.Or(a.busy, a.failing, "the step has not ended"))
	}
	return problemf("the controllers do not come to rest within %s: %s still changes. If it should:\n%s", limit, s.moved[0].place, ignoreLine(s.moved))
}

// judge returns what is wrong if the step ends like this, or nil.
func (r *run) judge(ctx context.Context, m moment, l listing, a activity) *problem {
	if !r.isFirst() {
		if changes := r.expected.differences(m, l, r.resources()); len(changes) > 0 {
			text := fmt.Sprintf("after step %d the objects differ from those without a fault:\n%s", m.step, list(changes))
			if a.failing != "" {
				text += "\nand a reconcile fails again and again: " + a.failing
			}
			return &problem{text, changes}
		}
	}
	isLast := m.step == len(r.scenario.Steps)
	if strings.Contains(a.failing, "no kind is registered for the type") { // no later step can end this error
		return &problem{text: "add the API group of this type to Options.Scheme of the Scenario: " + a.failing}
	}
	// An error may be how a controller waits for what a later step brings.
	if a.failing != "" && (isLast || !r.isFirst() && !r.waitsWithError[m.step]) {
		return &problem{text: "a reconcile fails again and again: " + a.failing}
	}
	if isLast && !m.skipped {
		return r.check(ctx)
	}
	return nil
}

// conclude keeps the objects with which a step has ended. What differs before the fault is made is not its effect.
func (r *run) conclude(ctx context.Context, step int, l listing, a activity, wrong *problem) (err error) {
	if wrong != nil && (len(wrong.changes) == 0 || r.traffic.faulted()) {
		return wrong
	}
	if r.isFirst() { // a fault can make the controllers write any resource
		r.waitsWithError[step] = a.failing != ""
		if failure := cmp.Or(a.failing, a.terminal); failure != "" {
			r.lastError = fmt.Sprintf("step %d ends with an error of a reconcile: %s", step, failure)
			r.report.accept("without any fault, " + r.lastError)
		} else {
			r.lastError = ""
		}
		if l, err = r.objects.read(ctx, r.objects.all()); err != nil {
			return err
		}
	}
	r.listings[step] = l
	if wrong != nil && r.plan != (plan{}) {
		r.expected.add(r.listings[:step+1])
	}
	return nil
}
