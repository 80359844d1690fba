// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// A missedChange is a change to a scaffold file that did not reach the project, for example because
// the user deleted the file or kept their own side of a conflict. It is shown as a diff, so that
// the user can apply it by hand.
type missedChange struct {
	before, after []byte // before is nil for a new file
}

// miss records a missedChange. Several changes to one file are combined, so they must be recorded
// oldest first.
func (m *Merge) miss(name string, before, after []byte) {
	if earlier, ok := m.missed[name]; ok {
		before = earlier.before
	}
	m.missed[name] = missedChange{before, after}
}

// reviewLastMerge adds the changes of the previous merge that the project lacks to m.missed. The
// user has probably declined them, so they are shown but not merged again.
func (m *Merge) reviewLastMerge(record scaffold.Record) {
	if len(record.Previous) == 0 {
		return
	}

	offered := withholdChanges(record.Previous, record.Base)
	for _, name := range offered.base.Names() {
		before, after := offered.base[name], offered.fresh[name]
		if after == nil || bytes.Equal(before, after) {
			continue
		}

		own, err := m.project.Files.Read(name)
		if err != nil || isMostlyAbsent(before, after, own) {
			m.miss(name, before, after)
			continue
		}

		// Individual lines can still be missing, for example if the user kept their side of a conflict.
		if presentText := withoutMissingLines(before, after, own); !bytes.Equal(presentText, after) {
			m.miss(name, presentText, after)
		}
	}
}

// isMostlyAbsent estimates whether own, the user's file, lacks the change from before to after. Each
// added line counts in favor if own has it, and against if not. A removed line that own still has
// also counts against. The majority decides.
func isMostlyAbsent(before, after, own []byte) bool {
	linesFor, linesAgainst := 0, 0
	inBefore, inAfter, inOwn := linesOf(before), linesOf(after), linesOf(own)
	for line := range inAfter {
		switch {
		case inBefore[line]:
			// The change did not add this line.
		case inOwn[line]:
			linesFor++
		default:
			linesAgainst++
		}
	}

	// A removed line that is still present is evidence against the change. Its absence proves nothing,
	// however, because the user may have edited it.
	for line := range inBefore {
		if !inAfter[line] && inOwn[line] {
			linesAgainst++
		}
	}

	return linesFor < linesAgainst
}

// isUnrelated reports whether own, the user's file, merely shares its name with the scaffold's
// file, whose content is text. It assumes so if most lines of text are missing from own.
func isUnrelated(own, text []byte) bool { return isMostlyAbsent(nil, text, own) }

// withoutMissingLines returns after, minus the added lines that are missing from own.
func withoutMissingLines(before, after, own []byte) (presentText []byte) {
	inBefore, inOwn := linesOf(before), linesOf(own)
	for line := range strings.Lines(string(after)) {
		if key := withoutSpaces(line); key == "" || inBefore[key] || inOwn[key] {
			presentText = append(presentText, line...)
		}
	}
	return presentText
}

func withoutSpaces(line string) string { return strings.Join(strings.Fields(line), "") }

// linesOf returns the set of lines in text. It strips white space, which a formatter may have
// changed.
func linesOf(text []byte) map[string]bool {
	lines := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		lines[withoutSpaces(line)] = true
	}
	return lines
}

// describeMissed returns the missed changes as a diff, followed by the names of their files. It
// returns "" if there are none.
func (m *Merge) describeMissed(ctx context.Context, scratch string) (string, error) {
	if len(m.missed) == 0 {
		return "", nil
	}

	// Write the old and new versions into two directories for git diff.
	var deleted, lacking []string
	trees := draft.New(scratch)
	for name, missed := range m.missed {
		trees.Write("new/"+name, missed.after)
		if missed.before != nil {
			trees.Write("old/"+name, missed.before)
		}
		if m.project.Files.Has(name) {
			lacking = append(lacking, name)
		} else {
			deleted = append(deleted, name)
		}
	}
	err := errors.Join(os.Mkdir(filepath.Join(scratch, "old"), 0o700), trees.Flush())
	if err != nil {
		return "", err
	}

	var differences strings.Builder
	err = diff(ctx, &differences, scratch, "old", "new")
	return paragraphs(
		differences.String(),
		change.Listing("The scaffold has changed these files, but you have deleted or renamed them or their directory:", deleted),
		change.Listing("These files are missing changes from the scaffold:", lacking),
		"The changes are shown above. Apply the ones that you want by hand.",
	), err
}
