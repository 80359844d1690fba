// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"slices"
	"testing"
)

// writePhase notes a write that changes the phase in a status. The resourceVersion is the phase too.
func writePhase(f *Filter, from, to string) {
	obj := at("a", from)
	end := f.Begin(obj)
	obj.ResourceVersion = to
	end()
	f.AddToBatch(map[string]any{"phase": from}, map[string]any{"phase": to})
}

func TestEventsWaitForTheEndOfTheirBatch(t *testing.T) {
	for last, want := range map[string]bool{"1": true, "3": false} {
		f := New()
		var got []bool
		note := func(onlyMessages bool) { got = append(got, onlyMessages) }
		end := f.BeginBatch()
		writePhase(f, "1", "2")
		endInner := f.BeginBatch()
		writePhase(f, "8", "9")
		endInner()
		writePhase(f, "2", last)
		held := f.AfterBatch(at("a", "1"), at("a", "2"), note) && f.AfterBatch(at("a", "2"), at("a", last), note)
		if !held || len(got) > 0 {
			t.Errorf("before the end: held is %t, with %v", held, got)
		}
		end()
		held = f.AfterBatch(at("a", "1"), at("a", "2"), note)
		if !held || !slices.Equal(got, []bool{want, want, want}) {
			t.Errorf("held is %t, with %v; want %t three times", held, got, want)
		}
	}
}

func TestOnlyWritesInABatchAreHeld(t *testing.T) {
	f := New()
	end := f.BeginBatch()
	writePhase(f, "1", "2")
	end()
	writePhase(f, "2", "3")
	for from, to := range map[string]string{"1": "3", "2": "3", "3": "4"} {
		held := f.AfterBatch(at("a", from), at("a", to), func(bool) { t.Errorf("the event from %s is handled twice", from) })
		if held {
			t.Errorf("the event from %s to %s is held", from, to)
		}
	}
}
