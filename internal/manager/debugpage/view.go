// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/wherry-dev/wherry/cache"
)

const topObjects = 8 // of each controller on the overview

func (o *Overview) view(now time.Time, q query, hadController bool) *document {
	d := &document{title: "Controllers", updated: now, query: q, sections: o.summary(now, q, hadController)}
	for _, c := range o.Controllers {
		d.sections = append(d.sections, c.section(now, q, q.Get("q") == ""))
	}
	if len(o.Shards) > 0 {
		d.sections = append(d.sections, shardSection(o.Shards))
	}
	d.sections = append(d.sections, cacheSection(now, o.Cache))
	return d
}

func (l *Leader) who() string {
	switch {
	case l.Identity == "":
		return "not known"
	case l.Self:
		return "this process, " + l.Identity
	case l.Error != "":
		return "not known, but last seen was " + l.Identity
	}
	return "another process, " + l.Identity
}

// notStartedFact says what a controller without workers waits for.
func (c *Controller) notStartedFact() string {
	switch {
	case len(c.Unsynced) > 0:
		return "Not started: it waits for the cache to sync for " + strings.Join(c.Unsynced, ", ") + "."
	case c.Warm:
		return "Not started: it has warmed up, and waits for leadership."
	}
	return "Not started: it waits for leadership or for the start of the manager."
}

func (c *Controller) busyWorkers() (n int) {
	for _, o := range c.Objects {
		if !o.RunningSince.IsZero() {
			n++
		}
	}
	return n
}

// withOnly returns o without the controllers other than c. The rest stays, because a reconciler
// depends on the Lease and the shards, and can read any kind in the cache.
func (o Overview) withOnly(c Controller) *Overview {
	o.Controllers = []Controller{c}
	return &o
}

// controllerView returns the page of c.
func (o *Overview) controllerView(now time.Time, c Controller, q query) *document {
	sections := append(o.withOnly(c).summary(now, q, true), c.section(now, q, false))
	return &document{title: "Controller " + c.Name, up: q.link(Path), updated: now, query: q, sections: sections}
}

// section shows a controller and its objects. If short is set, it shows only the first ones, and
// only counts the deleted ones that need no attention.
func (c *Controller) section(now time.Time, q query, short bool) section {
	by, reversed := orderOf(q)
	s := section{title: c.Name, link: q.link(Path + c.Name), columns: objectColumns(q), reversed: reversed}
	if c.Workers == 0 {
		s.facts = []string{c.notStartedFact()}
		return s
	}

	deleted := 0
	for _, o := range q.matching(c.Objects) {
		r := o.row(now, by)
		if short && o.tier(r.problem) == deletedTier {
			deleted++
			continue
		}
		r.link = q.link(Path + c.Name + "/" + o.Name)
		s.rows = append(s.rows, r)
	}

	queue := fmt.Sprintf("%d of %s busy. Queue: %d delayed", c.busyWorkers(), counted(c.Workers, "worker"), c.Delayed)
	for _, priority := range slices.Backward(slices.Sorted(maps.Keys(c.Ready))) {
		queue += fmt.Sprintf(", %d ready with priority %d", c.Ready[priority], priority)
	}
	s.facts = []string{queue + "."}
	for _, hint := range c.hints {
		s.facts = append(s.facts, "Hint: it "+hint+".")
	}
	if len(s.rows) == 0 && q.Get("q") != "" {
		s.facts = append(s.facts, fmt.Sprintf("No recorded object has %q in its name.", q.Get("q")))
		s.facts = append(s.facts, c.mayBeQueuedFacts()...)
	}
	if c.MoreQueued > 0 {
		s.facts = append(s.facts, fmt.Sprintf("The queue has %d more with %q in their names.", c.MoreQueued, q.Get("q")))
	}
	if c.Dropped > 0 {
		s.facts = append(s.facts, c.droppedFact())
	}
	if len(s.rows) > 1 {
		s.facts = append(s.facts, orderFact(by, reversed))
	}
	s.rank(short, s.link)
	if deleted > 0 {
		s.more, s.moreLink = fmt.Sprintf("and %d more, including %d deleted", len(c.Objects)-len(s.rows), deleted), s.link
		if len(s.rows) == 0 {
			s.more = counted(deleted, "deleted object")
		}
	}
	return s
}

// rank sorts the rows. If short is set, a link replaces all but the first ones.
func (s *section) rank(short bool, link string) {
	slices.SortStableFunc(s.rows, func(a, b row) int { return cmp.Or(b.tier-a.tier, cmp.Compare(b.rank, a.rank)) })
	if s.reversed {
		slices.Reverse(s.rows)
	}
	if more := len(s.rows) - topObjects; short && more > 0 {
		s.rows, s.more, s.moreLink = s.rows[:topObjects], fmt.Sprintf("and %d more", more), link
	}
}

// failed returns the result of the latest run if that failed.
func (o *Object) failed() string {
	if n := len(o.Runs); n > 0 && o.Runs[n-1].Error != "" {
		return o.Runs[n-1].Result
	}
	return ""
}

// activity says what the controller is doing with o, or how the latest run ended and what follows.
func (o *Object) activity(now time.Time) string {
	outcome := o.waitingState()
	if result := o.failed(); result != "" {
		outcome = o.Runs[len(o.Runs)-1].withReason(result)
	}
	switch {
	case o.Loop != "":
		return "in a loop"
	case !o.RunningSince.IsZero():
		return "running for " + rounded(now.Sub(o.RunningSince))
	case o.NextRun.After(now):
		return strings.TrimPrefix(outcome+", next run in "+duration.HumanDuration(o.NextRun.Sub(now)), ", ")
	case !o.NextRun.IsZero():
		return strings.TrimPrefix(outcome+", waits for a worker", ", ")
	}
	return outcome
}

// counted returns a number with its noun, such as "1 run" or "2 runs".
func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func cacheSection(now time.Time, kinds []cache.KindContents) section {
	s := section{title: "Cache", columns: []column{
		{title: "Kind", width: 38}, {title: "Objects", width: 8}, {title: "Packed", width: 8},
		{title: "Size as sent", width: 12}, {title: "Skipped writes", width: 14}, {title: "Last event", width: 10},
	}}
	for _, k := range kinds {
		lastEvent := "none"
		if !k.LastEvent.IsZero() {
			lastEvent = duration.HumanDuration(now.Sub(k.LastEvent)) + " ago"
		}

		name := strings.TrimSuffix(k.Kind+" ("+k.Form+")", " (typed)")
		cells := []string{name, fmt.Sprint(k.Objects), packedShare(k), size(k.Bytes), fmt.Sprint(k.SkippedWrites), lastEvent}
		r := row{problem: k.Error != "", cells: cells}
		if !k.Synced || k.Error != "" {
			r.notes = []string{cmp.Or(k.Error, "waits for the first list")}
		}
		if k.Objects > 0 && k.NotPacked != "" {
			r.notes = append(r.notes, "not packed: "+k.NotPacked)
		}
		s.rows = append(s.rows, r)
	}
	return s
}

// packedShare returns "yes", "no", or a percentage if only some of a kind's objects are packed.
func packedShare(k cache.KindContents) string {
	switch {
	case k.Packed:
		return "yes"
	case k.PackedObjects == 0:
		return "no"
	default:
		return fmt.Sprintf("%d%%", max(1, 100*k.PackedObjects/k.Objects))
	}
}

func size(bytes int) string {
	switch {
	case bytes < 1e3:
		return fmt.Sprintf("%d B", bytes)
	case bytes < 1e6:
		return fmt.Sprintf("%.1f kB", float64(bytes)/1e3)
	}
	return fmt.Sprintf("%.1f MB", float64(bytes)/1e6)
}

// rounded returns a duration with at most six characters, such as "9.876s".
func rounded(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return "<1ms"
	case d < 10*time.Second:
		return d.Round(time.Millisecond).String()
	}
	return duration.HumanDuration(d)
}

// clock returns the time of day, or the date if it was not today.
func clock(now, at time.Time) string {
	if now.Sub(at) < 24*time.Hour {
		return at.Local().Format("15:04:05.000")
	}
	return at.Local().Format("Jan _2 15:04")
}
