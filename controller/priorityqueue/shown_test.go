// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Each set of changed fields takes a place among the causes of a key. Status updates that have
// filled all places must give way to a cause of another sort, and count as missed.
func TestFloodOfCausesGivesWayToARareOne(t *testing.T) {
	const flood = 40
	tests := map[string]struct {
		source string
		event  Event
		change *Change
	}{
		"edit of the owner": {source: "owners", event: Updated, change: &Change{Fields: []string{"spec.replicas"}}},
		"edit of a pod":     {source: "pods", event: Updated, change: &Change{Fields: []string{"metadata.labels"}}},
		"deletion of a pod": {source: "pods", event: Deleted, change: &Change{}},
		"retry":             {source: "reconciler", event: Retried},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			q := newTracedQueue(t)
			add := func(source string, event Event, change *Change) {
				q.SetCause(source, event, types.NamespacedName{Name: name})
				q.Describe = func(string) *Change { return change }
				q.Add("key")
			}
			addFlood := func(field string) {
				for i := range flood {
					add("pods", Updated, &Change{Fields: []string{fmt.Sprint(field, i)}, StatusOnly: true})
				}
			}

			addFlood("status.before")
			add(tc.source, tc.event, tc.change)
			addFlood("status.after")

			taken, _ := q.Take()
			causes, missed := taken.ShownCauses()
			isRare := func(c Cause) bool { return !c.group().statusOnly }
			expect.Equal(t, "the rare cause is kept", slices.ContainsFunc(causes, isRare), true)
			expect.Equal(t, "causes", len(causes), maxShownCauses)
			expect.Equal(t, "missed causes", missed, 2*flood+1-maxShownCauses)
		})
	}
}

// Causes returns the same with and without changes, even if the debug page's list overflows.
func TestChangesDoNotAffectCauses(t *testing.T) {
	const seed = 1
	random := rand.New(rand.NewPCG(seed, seed))
	for round := range 200 {
		var with, without Taken[string]
		for i := range random.IntN(80) {
			cause := Cause{
				Source: fmt.Sprint("source ", random.IntN(3)),
				Event:  Created + Event(random.IntN(2)),
				Object: types.NamespacedName{Name: fmt.Sprint(i)},
			}
			without.causes.add(&cause)
			if random.IntN(4) > 0 {
				cause.Change = &Change{Fields: []string{fmt.Sprint(random.IntN(20))}, StatusOnly: random.IntN(2) == 0}
			}
			with.causes.add(&cause)
		}

		got, gotMissed := with.Causes()
		want, wantMissed := without.Causes()
		expect.Equal(t, fmt.Sprint("causes in round ", round), got, want)
		expect.Equal(t, fmt.Sprint("missed causes in round ", round), gotMissed, wantMissed)
	}
}
