// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

// restPeriods is how many periods to wait after a search for noise finds none.
const restPeriods = 12

// A focus selects which events of a frequently reconciled key have their old and new objects
// compared field by field. Since a comparison decodes both objects, and most events are outside
// changes that play no part in a loop, only two sorts of events are compared:
//
//   - those of objects that controllers of this process have recently changed
//   - the first event of each reconcile during a search for noise, that is, for frequent events
//     that lead to no write (see window.noise)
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

// checkSearch ends the search for noise if the window's first loopRuns reconciles show none.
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
