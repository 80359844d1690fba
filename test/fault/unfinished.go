// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

const unfinishedHint = "a reconcile without a cause changes %s; if the reconciler relies on its write of the status to be called again, " +
	"go on in the same reconcile, or remove IgnoreOwnStatus or the predicate that drops this event"

// hintAtUnfinished adds a hint for each status that the repeated reconciles after a step have changed, with these writes. In a cluster
// those reconciles may never come. It is no problem, because so many of them may also exhaust a fake, or a limit of retries.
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
	now, err := r.objects.read(ctx, r.listed())
	if err != nil {
		return err
	}
	changes := compare(r.expected.state(r.listings[step], resources), r.expected.state(now, resources))
	changes = slices.DeleteFunc(changes, func(c change) bool {
		return !c.inStatus() || r.expected.restless[c.place] || r.expected.excluded(c.place)
	})
	for _, p := range tellingPlaces(changes) {
		r.report.addHints([]string{fmt.Sprintf(unfinishedHint, p)})
	}
	return nil
}

// tellingPlaces returns one changed field for each object: its phase, or else another field, or else a condition.
func tellingPlaces(changes []change) map[string]place {
	rank := func(p place) int {
		return slices.Index([]bool{p.field == ".status.phase", !strings.HasPrefix(p.field, ".status.conditions["), true}, true)
	}
	places := map[string]place{}
	for _, c := range changes {
		if best, found := places[c.object]; !found || rank(c.place) < rank(best) {
			places[c.object] = c.place
		}
	}
	return places
}
