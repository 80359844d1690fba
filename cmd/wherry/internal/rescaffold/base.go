// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"

	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold/templates"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// CheckCommand returns an error if the command was built from a checkout whose templates have since
// changed, for example by git pull. Upgrading would combine the checkout's current library with an
// outdated scaffold.
func CheckCommand(command origin.Origin) error {
	if command.Checkout == "" {
		return nil
	}

	source := filepath.Join(command.Checkout, "cmd", "wherry")
	names, _ := fs.Glob(templates.Files, "*.txtar") // fails only for a bad pattern
	for _, name := range names {
		built, _ := templates.Files.ReadFile(name) // an embedded file is always readable
		current, err := os.ReadFile(filepath.Join(source, "internal", "scaffold", "templates", name))
		if err != nil || !bytes.Equal(built, current) {
			return fmt.Errorf("nothing was changed: the scaffold has changed since this command was built: "+
				"first rebuild it by running go install or go build in %s with GOWORK=off", tool.Quote(source))
		}
	}
	return nil
}

// readRecord returns the project's copy of the scaffold that it last received, which serves as the
// merge base. Projects from early releases have no such record. For them, readRecord uses the files
// of the commit that wherry new made, and warns the user.
//
// needsRewrite is set if the record is missing or in an old format, and so must be written even if
// the scaffold has not changed.
func (m *Merge) readRecord(ctx context.Context, repo repository) (record scaffold.Record, needsRewrite bool, err error) {
	record, err = scaffold.ReadRecord(m.project.Files)
	if errors.Is(err, fs.ErrNotExist) {
		m.advice = append(m.advice, amendedAdvice)
		base, err := repo.firstCommit(ctx, m.project.Config.Name())
		return scaffold.Record{Base: base}, true, err
	}
	if err != nil {
		return scaffold.Record{}, false, err
	}

	if semver.Compare("v"+record.Release, "v"+origin.Number) > 0 {
		return scaffold.Record{}, false, fmt.Errorf("the project's scaffold is from Wherry %s, "+
			"and merging the one from Wherry %s would undo fixes: install a newer command", record.Release, origin.Number)
	}
	if record.Release != scaffold.PlainRelease {
		return record, false, nil
	}

	// PlainRelease, the first release to write a record, did not store the previous base. If it ever
	// merged into this project, it must have started from the first commit.
	record.Previous, err = repo.firstCommit(ctx, m.project.Config.Name())
	if errors.Is(err, errNoBase) {
		return record, true, nil
	}
	return record, true, err
}

// resumeLastMerge returns the old scaffold to merge from, which is normally record.Base. However,
// if the user discarded the last merge entirely, it returns the scaffold before that, so that the
// same changes are offered again. If the project lacks only some of the last merge's changes,
// resumeLastMerge adds those to m.missed, to be shown to the user.
func (m *Merge) resumeLastMerge(record scaffold.Record) scaffold.Base {
	missed, discarded := m.reviewLastMerge(record)
	if discarded {
		m.advice = append(m.advice, "None of the changes from the last merge were found in the project, so they are being merged again.\n"+
			"If you declined them on purpose, restore the files, and leave out --scaffold until the next release.")
		return record.Previous
	}

	maps.Copy(m.missed, missed)
	return record.Base
}

// updateRecord replaces the project's record, old, with one that makes m.fresh the base of the next
// merge. If the scaffold is unchanged, it writes a record only if needsRewrite is set.
func (m *Merge) updateRecord(old scaffold.Record, needsRewrite bool) {
	scaffoldChanged := !maps.EqualFunc(old.Base, m.fresh, bytes.Equal)
	switch {
	case scaffoldChanged:
		scaffold.Record{Base: m.fresh, Previous: m.base}.Write(m.project.Files)
	case needsRewrite:
		scaffold.Record{Base: m.fresh, Previous: old.Previous}.Write(m.project.Files)
	}
}

// conflictMarker matches the lines that mergeText writes around a conflict.
var conflictMarker = regexp.MustCompile(`(?m)^(<{7} yours|\|{7} old scaffold|>{7} new scaffold)$`)

// checkResolved returns an error if a file still has the conflict markers of an earlier merge.
func (m *Merge) checkResolved(base scaffold.Base) error {
	var unresolved []string
	for _, name := range base.Names() {
		text, _ := m.project.Files.Read(name) // a deleted file has no conflicts
		if conflictMarker.Match(text) {
			unresolved = append(unresolved, name)
		}
	}
	return change.Refusal("these files have unresolved conflicts from an earlier merge; "+
		"edit the lines from <<<<<<< to >>>>>>>, and commit:", unresolved)
}
