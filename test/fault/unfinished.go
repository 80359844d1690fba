// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

const unfinishedHint = "an extra reconcile changed %s; if the reconciler relies on its status update to trigger the next reconcile, " +
	"continue in the same reconcile, or remove IgnoreOwnStatus or the predicate that drops this event"

// hintAtUnfinished warns about a reconciler that seems to stop before its work is done. After a
// step has finished, orderPlan (see order.go) triggers extra reconciles, which should have nothing
// left to do. hintAtUnfinished adds a hint to the report for each object whose status they changed
// anyway. writes holds the requests that they sent.
//
// Such a change suggests that the reconciler relies on a further reconcile, which may never come in
// a real cluster. It doesn't fail the test, because the many extra reconciles may instead have
// exhausted a fake or a retry limit.
func (r *run) hintAtUnfinished(ctx context.Context, step int, writes []request) error {
	var resources []string
	for _, write := range writes {
		if write.subresource == "status" && !slices.Contains(resources, write.resource) {
			resources = append(resources, write.resource)
		}
	}
	if len(resources) == 0 {
		return nil
	}

	current, err := r.objects.read(ctx, r.listed())
	if err != nil {
		return err
	}
	changes := compare(r.expected.state(r.listings[step], resources), r.expected.state(current, resources))
	changes = slices.DeleteFunc(changes, func(c change) bool {
		return !c.inStatus() || r.expected.restless[c.place] || r.expected.excluded(c.place)
	})

	for _, p := range tellingPlaces(changes) {
		r.report.addHints([]string{fmt.Sprintf(unfinishedHint, p)})
	}
	return nil
}

// tellingPlaces returns the most informative changed field of each object. It prefers the phase,
// then any field outside the conditions, and then a condition.
func tellingPlaces(changes []change) map[string]place {
	rank := func(p place) int { // lower is better
		switch {
		case p.field == ".status.phase":
			return 0
		case !strings.HasPrefix(p.field, ".status.conditions["):
			return 1
		default:
			return 2
		}
	}

	places := map[string]place{}
	for _, c := range changes {
		if best, found := places[c.object]; !found || rank(c.place) < rank(best) {
			places[c.object] = c.place
		}
	}
	return places
}
