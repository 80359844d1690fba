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

const causeColumn = "Cause"

// view returns the page of one object, which lists its runs (reconciles), newest first. Unless the
// query has the parameter "all", similar runs are merged.
func (o *Object) view(now time.Time, controller string, q query) *document {
	s := section{
		facts: []string{"State: " + cmp.Or(o.state(now), "no run is planned") + "."},
		columns: []column{
			{title: "Started", width: 12}, {title: "Took", width: 6}, {title: causeColumn, width: 36},
			{title: "Wrote", width: 24}, {title: "Result", width: 14},
		},
	}
	if o.Loop != "" {
		s.facts = []string{"! In a loop: " + o.Loop}
	}
	if o.hangs(now) {
		s.facts = append(s.facts, o.hangNotes()...)
	}
	if o.deleted {
		s.facts = append(s.facts, deletedFact)
	}
	if o.MayLackRuns {
		s.facts = append(s.facts, "Earlier runs may be missing, because the page had dropped records before this one began.")
	}
	s.facts = append(s.facts, "Times are in UTC"+strings.TrimPrefix(now.Local().Format("Z07:00"), "Z")+".")

	runs := o.Runs
	if !q.Has("all") {
		runs = folded(o.Runs)
	}
	for _, r := range slices.Backward(runs) {
		s.rows = append(s.rows, r.row(now, o.Name))
		if r.DroppedBefore > 0 {
			s.rows = append(s.rows, row{notes: []string{"… " + counted(r.DroppedBefore, "run") + " dropped here …"}})
		}
	}

	// Link to the full view if this one hides anything.
	if !q.Has("all") && (len(runs) < len(o.Runs) || slices.ContainsFunc(s.rows, hasFold)) {
		s.more, s.moreLink = "Unfold all runs, names and fields", q.with("all", "1")
	}

	return &document{
		title:    controller + " " + o.Name,
		up:       q.link(Path + controller),
		updated:  now,
		query:    q,
		sections: []section{s},
	}
}

// hasFold reports whether a cell of r contains the fold marker, after which its text is collapsed
// by default.
func hasFold(r row) bool { return strings.Contains(strings.Join(r.cells, ""), fold) }

// row returns the table row for r. object is the name of the reconciled object.
func (r *Run) row(now time.Time, object string) row {
	causes, editLines := causeLines(r.Causes, object)
	writes := writeLines(r.Writes, object)
	if r.DroppedWrites > 0 {
		writes = append(writes, "and "+counted(r.DroppedWrites, "dropped write"))
	}

	result := r.withReason(roundedResult(r.Result))
	if r.Waiting != "" {
		// "waiting" replaces the result "done", and precedes any other result.
		result = strings.TrimSuffix("waiting, "+result, ", done")
	}

	tableRow := row{
		id:      fmt.Sprint(r.Start.UnixNano()),
		problem: r.Error != "",
		bold:    map[string][]int{causeColumn: editLines},
		cells: []string{
			clock(now, r.Start),
			rounded(r.Took.Duration),
			strings.Join(causes, "\n"),
			strings.Join(writes, "\n"),
			result,
		},
	}
	if note := cmp.Or(r.Error, r.Waiting); note != "" {
		tableRow.notes = strings.Split(note, "\n")
	}
	switch {
	case r.Count == 2:
		tableRow.notes = append(tableRow.notes, "and 1 more run like this one, at "+clock(now, r.Last))
	case r.Count > 2:
		tableRow.notes = append(tableRow.notes,
			fmt.Sprintf("and %d more runs like this one, the last at %s", r.Count-1, clock(now, r.Last)))
	}
	return tableRow
}

// withReason adds the reason of r's error to a result, as in "error: SecretMissing".
func (r *Run) withReason(result string) string {
	if r.Reason == "" {
		return result
	}
	return result + ": " + plain(r.Reason)
}

// roundedResult makes a result such as "requeue after 23h59m51.307191489s" easier to read by
// rounding the delay. This is for display only: the JSON output keeps the exact delay, because
// test/fault parses it.
func roundedResult(result string) string {
	const prefix = "requeue after "
	delay, err := time.ParseDuration(strings.TrimPrefix(result, prefix))

	switch {
	case err != nil || delay < time.Millisecond: // "5ns" shows that a unit was forgotten
		return result
	case delay < 10*time.Second:
		return prefix + delay.Round(time.Millisecond).String()
	}
	return prefix + delay.Round(time.Second).String()
}

// foldWithin is the longest pause between two runs that are folded into one row.
const foldWithin = time.Minute

// folded shortens an object's history by merging routine runs that closely follow each other, and
// had the same writes and the same outcome. A merged run shows the longest of their durations and
// all their causes.
func folded(runs []Run) (result []Run) {
	for _, r := range runs {
		last := len(result) - 1
		if last < 0 || !result[last].canAbsorb(&r) {
			result = append(result, r)
			continue
		}

		sum := &result[last]
		sum.Count, sum.Last = sum.Count+r.Count, r.Last
		sum.Took.Duration = max(sum.Took.Duration, r.Took.Duration)
		sum.Causes = distinct(slices.Concat(sum.Causes, r.Causes))
	}
	return result
}

// canAbsorb reports whether the next run can be folded into the row of r.
func (r *Run) canAbsorb(next *Run) bool {
	areRoutine := !r.Notable && !next.Notable
	areAdjacent := next.DroppedBefore == 0 && next.Start.Sub(r.Last) < foldWithin
	endedAlike := r.Result == next.Result && r.Error == next.Error && r.Reason == next.Reason && r.Waiting == next.Waiting
	return areRoutine && areAdjacent && endedAlike && slices.Equal(r.Writes, next.Writes)
}

// distinct returns causes without repetitions.
func distinct(causes []Cause) (result []Cause) {
	for _, group := range grouped(causes, func(c Cause) string { return fmt.Sprint(c) }) {
		result = append(result, group[0])
	}
	return result
}
