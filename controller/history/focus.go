// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

// restPeriods is how many periods pass after a search for noise that has found none.
const restPeriods = 12

// focus says which events of a busy key are compared field by field. That decodes two objects, and most events of a busy owner
// are news from outside, which no loop needs.
type focus struct {
	// written are the objects that controllers of this process have changed in this period, and earlier those of the last one.
	written, earlier map[target]bool
	// rest is the number of periods until the next search for noise. During a search, the first event of each run is compared.
	rest int
}

// compares reports whether the window needs the fields of an event.
func (w *window) compares(s *sighting) bool {
	searching := w.focus.rest == 0 && len(w.pending) == 0
	return searching || w.focus.written[s.target] || w.focus.earlier[s.target]
}

// checkSearch ends the search for noise if the first runs show none.
func (w *window) checkSearch() {
	if w.focus.rest == 0 && w.runs == loopRuns && w.noise(w.sortedFields()) == nil {
		w.focus.rest = restPeriods
	}
}

func (f *focus) add(written target) {
	if len(f.written) >= maxTracked { // make room for the next generated names
		f.written, f.earlier = nil, f.written
	}
	if f.written == nil {
		f.written = map[target]bool{}
	}
	f.written[written] = true
}

// next returns the focus of the next period.
func (f *focus) next() focus { return focus{earlier: f.written, rest: max(f.rest-1, 0)} }
