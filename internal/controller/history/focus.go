// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

// restPeriods is how many periods pass before the next search for noise, if a search finds none.
const restPeriods = 12

// A focus limits the cost of loop detection for a key that is reconciled frequently.
//
// To explain a loop, we compare the old and new object of an event field by field. That is
// expensive, because it decodes both objects, and most events are outside changes that play no part
// in a loop. The focus therefore restricts the comparison to two sorts of events:
//
//   - Events for objects that a controller in this process changed during the current or the
//     previous period. A period is the few seconds that one window covers.
//   - The first event of each reconcile, while we are searching for "noise": frequent events that
//     lead to no write (see window.noise).
type focus struct {
	// written holds the objects that controllers of this process have changed in this period, and
	// writtenEarlier those of the previous period.
	written, writtenEarlier map[target]bool

	// periodsToSearch counts down to the next search for noise. It is 0 during a search.
	periodsToSearch int
}

// compares reports whether the event s should be compared field by field.
func (w *window) compares(s *sighting) bool {
	searching := w.focus.periodsToSearch == 0 && len(w.pending) == 0
	return searching || w.focus.written[s.target] || w.focus.writtenEarlier[s.target]
}

// checkSearch ends the current search for noise if the window's first loopRuns reconciles have
// revealed none. The search resumes after restPeriods.
func (w *window) checkSearch() {
	if w.focus.periodsToSearch == 0 && w.runs == loopRuns && w.noise(w.sortedFields()) == nil {
		w.focus.periodsToSearch = restPeriods
	}
}

// add records that a controller of this process has changed obj.
func (f *focus) add(obj target) {
	// Generated names can fill up the map, so rotate it early to make room.
	if len(f.written) >= maxTracked {
		f.written, f.writtenEarlier = nil, f.written
	}

	if f.written == nil {
		f.written = map[target]bool{}
	}
	f.written[obj] = true
}

// next returns the focus of the next period.
func (f *focus) next() focus {
	return focus{writtenEarlier: f.written, periodsToSearch: max(f.periodsToSearch-1, 0)}
}
