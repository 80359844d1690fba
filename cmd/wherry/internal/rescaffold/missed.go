// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// A missedChange is a change of one file of the scaffold that the project lacks, and that the merge does not make.
type missedChange struct {
	before, after []byte // before is nil for a new file
}

// miss notes a missedChange. Two changes of one file, which must come in their order, become one.
func (m *Merge) miss(name string, before, after []byte) {
	if earlier, ok := m.missed[name]; ok {
		before = earlier.before
	}
	m.missed[name] = missedChange{before, after}
}

// reviewLastMerge reports whether the last merge was discarded, although its record was kept. If only a part of it is missing, that was
// probably the user's choice, and it is noted as missed.
//
// A record can outlive its merge. For example, the first record of an older project is a new file, which git reset --hard leaves alone.
// So the files decide, and not the record. If the merge has changed only one file, keeping the old text counts as a choice too.
// Otherwise there would be no way to decline that change.
func (m *Merge) reviewLastMerge(record scaffold.Record) (discarded bool) {
	if len(record.Previous) == 0 {
		return false
	}
	before, after := maps.Clone(record.Previous), maps.Clone(record.Base)
	keepOwnLines(before, after)
	keepScheme(before, after)
	keepFlagVariables(before, after)
	keepCPUUnlimited(before, after)
	m.keepOwnData(before, after)
	taken, declined := 0, 0
	for _, name := range before.Names() {
		if after[name] == nil || bytes.Equal(before[name], after[name]) {
			continue
		}
		own, err := m.project.Files.Read(name)
		switch evidence := evidenceOf(before[name], after[name], own); {
		case err != nil:
			m.miss(name, before[name], after[name])
		case evidence < 0:
			m.miss(name, before[name], after[name])
			declined++
		default:
			if evidence > 0 {
				taken++
			}
			// A single fix can still be missing, as when the user has kept their side of one conflict.
			if arrived := withoutMissingLines(before[name], after[name], own); !bytes.Equal(arrived, after[name]) {
				m.miss(name, arrived, after[name])
			}
		}
	}
	discarded = taken == 0 && declined > 1
	if discarded {
		clear(m.missed)
	}
	return discarded
}

// evidenceOf returns a positive number if the user's own file has most of a change, and a negative one if it lacks most of it. A line
// that the change has removed and the file lacks says nothing, because the user may have edited it.
func evidenceOf(before, after, own []byte) (evidence int) {
	had, wants, has := linesOf(before), linesOf(after), linesOf(own)
	for line := range wants {
		switch {
		case had[line]:
		case has[line]:
			evidence++
		default:
			evidence--
		}
	}
	for line := range had {
		if !wants[line] && has[line] {
			evidence--
		}
	}
	return evidence
}

// withoutMissingLines returns after without the lines that the change has added and the user's own file lacks.
func withoutMissingLines(before, after, own []byte) (arrived []byte) {
	had, has := linesOf(before), linesOf(own)
	for line := range strings.Lines(string(after)) {
		if bare := withoutSpaces(line); bare == "" || had[bare] || has[bare] {
			arrived = append(arrived, line...)
		}
	}
	return arrived
}

func withoutSpaces(line string) string { return strings.Join(strings.Fields(line), "") }

// linesOf returns the lines of a text without their spaces, which a formatter may have changed.
func linesOf(text []byte) map[string]bool {
	lines := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		lines[withoutSpaces(line)] = true
	}
	return lines
}

// describeMissed returns the missed changes as a diff, followed by the names of their files. It returns "" if there are none.
func (m *Merge) describeMissed(ctx context.Context, scratch string) (string, error) {
	if len(m.missed) == 0 {
		return "", nil
	}
	var deleted, lacking []string
	both := draft.New(scratch)
	for name, missed := range m.missed {
		both.Write("new/"+name, missed.after)
		if missed.before != nil {
			both.Write("old/"+name, missed.before)
		}
		if m.project.Files.Has(name) {
			lacking = append(lacking, name)
		} else {
			deleted = append(deleted, name)
		}
	}
	err := errors.Join(os.Mkdir(filepath.Join(scratch, "old"), 0o700), both.Flush())
	if err != nil {
		return "", err
	}
	var differences strings.Builder
	err = diff(ctx, &differences, scratch, "old", "new")
	return paragraphs(
		differences.String(),
		change.Listing("The scaffold has changed these files, but you have deleted or renamed them or their directory:", deleted),
		change.Listing("These files lack changes of the scaffold:", lacking),
		"The changes are shown above. Make those that you want by hand.",
	), err
}
