// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// view shows the runs of an object, the latest first.
func (o *Object) view(now time.Time, controller string, q query) *document {
	s := section{facts: []string{"State: " + cmp.Or(o.state(now), "no run is planned") + "."}, columns: []column{
		{"Started", 12, ""}, {"Took", 6, ""}, {"Cause", 36, ""}, {"Wrote", 24, ""}, {"Result", 14, ""},
	}}
	if o.Loop != "" {
		s.facts = []string{"! In a loop: " + o.Loop}
	}
	if o.deleted {
		s.facts = append(s.facts, deletedFact)
	}
	shown := o.Runs
	if !q.Has("all") {
		shown = folded(o.Runs)
	}
	for _, r := range slices.Backward(shown) {
		s.rows = append(s.rows, r.row(now, o.Name))
	}
	if !q.Has("all") && (len(shown) < len(o.Runs) || slices.ContainsFunc(s.rows, hasFold)) {
		s.more, s.moreLink = "All runs and fields", q.with("all", "1")
	}
	return &document{title: controller + " " + o.Name, up: escaped(Path + controller), updated: now, query: q, sections: []section{s}}
}

func hasFold(r row) bool { return strings.Contains(strings.Join(r.cells, ""), fold) }

func (r *Run) row(now time.Time, object string) row {
	var causes, writes []string
	for _, c := range joined(r.Causes, object) {
		causes = append(causes, c.text(object))
	}
	for _, w := range r.Writes {
		writes = append(writes, plain(w.text(object)))
	}
	result := r.Result
	if r.Waiting != "" {
		result = strings.TrimSuffix("waiting, "+r.Result, ", done")
	}
	shown := row{id: fmt.Sprint(r.Start.UnixNano()), problem: r.Error != "", cells: []string{
		clock(now, r.Start), rounded(r.Took.Duration), strings.Join(causes, "\n"), strings.Join(writes, "\n"), result,
	}}
	if note := cmp.Or(r.Error, r.Waiting); note != "" {
		shown.notes = strings.Split(note, "\n")
	}
	if r.Count > 1 {
		shown.notes = append(shown.notes, fmt.Sprintf("and %d more runs like this one, the last at %s", r.Count-1, clock(now, r.Last)))
	}
	return shown
}

// folded makes one run of those in a row that wrote nothing and ended alike.
func folded(runs []Run) (all []Run) {
	for _, r := range runs {
		n := len(all) - 1
		if n < 0 || !all[n].isQuietLike(&r) {
			all = append(all, r)
			continue
		}
		sum := &all[n]
		sum.Count, sum.Last = sum.Count+r.Count, r.Last
		sum.Took.Duration = max(sum.Took.Duration, r.Took.Duration)
		sum.Causes = briefCauses(slices.Concat(sum.Causes, r.Causes))
	}
	return all
}

func (r *Run) isQuietLike(other *Run) bool {
	return len(r.Writes)+len(other.Writes) == 0 && r.Result == other.Result && r.Error == other.Error && r.Waiting == other.Waiting
}

// briefCauses names each sort of event of an object once, without fields, authors and counts.
func briefCauses(causes []Cause) (all []Cause) {
	for _, c := range causes {
		same := func(other Cause) bool {
			return other.Event == c.Event && other.Kind == c.Kind && other.Object == c.Object
		}
		if !slices.ContainsFunc(all, same) {
			all = append(all, Cause{Event: c.Event, Kind: c.Kind, Object: c.Object, Count: 1})
		}
	}
	return all
}
