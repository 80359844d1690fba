// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"slices"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// writeStatus tells filter of a status write from one resourceVersion to another. For brevity, the
// version also serves as the status's phase.
func writeStatus(filter *Filter, from, to string) {
	obj := objectAtVersion(from)
	endWrite := filter.Begin(obj)
	obj.ResourceVersion = to
	endWrite()
	filter.AddToBatch(map[string]any{"phase": from}, map[string]any{"phase": to})
}

// A batch groups the status writes of one reconcile. Their events are held until it ends. Then each
// learns whether the batch as a whole has changed nothing but the messages of conditions.
func TestEventsWaitForTheEndOfTheirBatch(t *testing.T) {
	tests := map[string]struct {
		lastPhase        string
		wantOnlyMessages bool
	}{
		"back to the first phase": {lastPhase: "1", wantOnlyMessages: true},
		"on to another phase":     {lastPhase: "3", wantOnlyMessages: false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			filter := New()
			var results []bool
			record := func(onlyMessages bool) { results = append(results, onlyMessages) }
			deliverEvent := func(from, to string) {
				t.Helper()
				held := filter.AfterBatch(objectAtVersion(from), objectAtVersion(to), record)
				expect.Equal(t, "the batch takes the event from version "+from, held, true)
			}

			endBatch := filter.BeginBatch()
			writeStatus(filter, "1", "2")
			endNested := filter.BeginBatch() // A nested batch must not affect the outer one.
			writeStatus(filter, "8", "9")
			endNested()
			writeStatus(filter, "2", test.lastPhase)

			deliverEvent("1", "2")
			deliverEvent("2", test.lastPhase)
			expect.Equal(t, "events handled before the end", results, nil)

			endBatch()
			deliverEvent("1", "2") // A late event is handled at once.
			want := slices.Repeat([]bool{test.wantOnlyMessages}, 3)
			expect.Equal(t, "onlyMessages of the three events", results, want)
		})
	}
}

func TestOnlyWritesInABatchAreHeld(t *testing.T) {
	filter := New()
	endBatch := filter.BeginBatch()
	writeStatus(filter, "1", "2")
	endBatch()
	writeStatus(filter, "2", "3")

	events := map[string]struct{ from, to string }{
		"both writes in one event": {from: "1", to: "3"},
		"write after the batch":    {from: "2", to: "3"},
		"somebody else's write":    {from: "3", to: "4"},
	}
	for name, update := range events {
		fail := func(bool) { t.Errorf("%s: the callback was called", name) }

		held := filter.AfterBatch(objectAtVersion(update.from), objectAtVersion(update.to), fail)

		expect.Equal(t, name+": held", held, false)
	}
}
