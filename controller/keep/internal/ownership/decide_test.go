// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownership

import (
	"fmt"
	"slices"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A Case holds all that decides what happens to a child: the state of the stored object, the user's
// rules (Retain, Once, Replace and Adopt), and how far the deletion of the owner has progressed.

// These invariants protect users' data. Each is checked against every Case.
func TestWhatNeverHappens(t *testing.T) {
	violations := map[string]func(Case) bool{
		"a foreign object is written": func(c Case) bool {
			return hasClass(c, Foreign, ForeignLabel, Garbage) && mayWrite(c)
		},
		"an object is taken without the rule Adopt": func(c Case) bool {
			return hasClass(c, Unowned, Released) && !c.Adopt && mayWrite(c)
		},
		"an object that is not owned is pruned": func(c Case) bool {
			return c.Class != Owned && c.OnPrune() != Skip
		},
		"a copy of a child is pruned": func(c Case) bool {
			return c.Copy && c.OnPrune() != Skip
		},
		"a child with Retain is deleted": func(c Case) bool {
			return c.Retain && (mayDo(c, Replace) || c.OnPrune() == Delete)
		},
		"a child with Retain stays owned": func(c Case) bool {
			return c.Retain && c.Class == Owned && c.OnRetain() != Mark
		},
		"the content of a child with Once changes": func(c Case) bool {
			return c.Once && mayDo(c, Update, Repair, Replace)
		},
		"a child is replaced without the rule Replace": func(c Case) bool {
			return !c.Replace && mayDo(c, Replace, Delete)
		},
		"a creation overwrites an object": func(c Case) bool {
			return c.Class != Missing && mayDo(c, Create)
		},
		"an owner that is being deleted adopts or replaces": func(c Case) bool {
			return c.Owner != Active && (c.Adopts() || mayDo(c, Replace))
		},
		"an object that is being deleted is adopted": func(c Case) bool {
			return c.Terminating && c.Adopts()
		},
		"an adoption skips the uncached read or the optimistic lock": func(c Case) bool {
			return c.Adopts() && (!c.NeedsTakeOver() || !c.NeedsLock())
		},
		"an ordinary apply needs an optimistic lock": func(c Case) bool {
			return c.Class == Owned && c.Owner == Active && c.NeedsLock()
		},
		"a child that is being deleted is repaired or deleted again": func(c Case) bool {
			return c.Terminating && (c.OnPrune() == Delete || mayDo(c, Repair, Replace))
		},
		"a child is left without its labels and owner reference": func(c Case) bool {
			return !c.Marked && c.OnApply() == Skip
		},
		"a child that is being orphaned is pruned, or applied without a lock": func(c Case) bool {
			return c.Owner == Orphaning && (c.OnPrune() == Delete || !c.NeedsLock())
		},
		"a child is created while the garbage collector handles the owner": func(c Case) bool {
			return (c.Owner == Foreground || c.Owner == Orphaning) && mayDo(c, Create)
		},
	}
	cases := allCases()
	for violation, happensIn := range violations {
		if i := slices.IndexFunc(cases, happensIn); i >= 0 {
			t.Errorf("%s in the case %+v", violation, cases[i])
		}
	}
}

// With the rule Retain, an object is marked as retained if it could otherwise be pruned, or be
// garbage collected because it has a reference to the owner.
func TestRetainMarksWhatCouldBeDeleted(t *testing.T) {
	tests := []struct {
		stored Stored
		want   Action
	}{
		// Another set of the same owner could prune it, unless it is already being deleted.
		{stored: Stored{Class: Orphaned}, want: Mark},
		{stored: Stored{Class: Orphaned, Terminating: true}, want: Skip},

		// The garbage collector could delete it.
		{stored: Stored{Class: Orphaned, Terminating: true, Referenced: true}, want: Mark},
		{stored: Stored{Class: Retained, Referenced: true}, want: Mark},
		{stored: Stored{Class: InvalidRef, Referenced: true}, want: Mark},
		{stored: Stored{Class: Unowned, Referenced: true}, want: Mark},

		// Nothing would delete it.
		{stored: Stored{Class: Retained}, want: Skip},
		{stored: Stored{Class: Unowned}, want: Skip},
	}
	for _, tc := range tests {
		withRetain := Case{Stored: tc.stored, Rules: Rules{Retain: true, Adopt: true}}
		withoutRules := Case{Stored: tc.stored}

		expect.Equal(t, fmt.Sprintf("%+v with Retain", tc.stored), withRetain.OnRetain(), tc.want)
		expect.Equal(t, fmt.Sprintf("%+v without rules", tc.stored), withoutRules.OnRetain(), Skip)
	}
}

// allCases combines every class, phase and flag, even in ways that cannot occur in practice.
func allCases() (cases []Case) {
	for class := Missing; class <= ForeignLabel; class++ {
		for phase := Active; phase <= Orphaning; phase++ {
			c := Case{Stored: Stored{Class: class}, Owner: phase}
			flags := []*bool{
				&c.Terminating, &c.Referenced, &c.Marked, &c.Copy, &c.FirstApply, &c.UnfinishedRepair,
				&c.Retain, &c.Once, &c.Replace, &c.Adopt,
			}
			for bits := range 1 << len(flags) {
				for i, flag := range flags {
					*flag = bits&(1<<i) != 0
				}
				cases = append(cases, c)
			}
		}
	}
	return cases
}

// mayDo reports whether applying the child can lead to one of the actions, also after a rejection.
func mayDo(c Case, actions ...Action) bool {
	possible := []Action{c.OnRetain(), c.OnApply()}
	if c.OnApply() == Update {
		possible = append(possible, c.OnRejection())
	}
	return slices.ContainsFunc(possible, func(a Action) bool { return slices.Contains(actions, a) })
}

// mayWrite reports whether applying the child can change the stored object.
func mayWrite(c Case) bool { return mayDo(c, Update, Mark, Repair, Replace) || c.NeedsTakeOver() }

func hasClass(c Case, classes ...Class) bool { return slices.Contains(classes, c.Class) }
