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
// changed, for example by git pull. A project would then get the checkout's current library
// together with an outdated scaffold.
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

// readRecord returns the record of the scaffold that the project last received. For a project
// without a record, it takes the base from the first commit, and leaves Release empty.
func (m *Merge) readRecord(ctx context.Context, repo repository) (scaffold.Record, error) {
	record, err := scaffold.ReadRecord(m.project.Files)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		m.advice = append(m.advice, amendedAdvice)
		record.Base, err = repo.firstCommit(ctx, m.project.Config.Name())
	case err != nil:
	case semver.Compare("v"+record.Release, "v"+origin.Number) > 0:
		err = fmt.Errorf("the project's scaffold is from Wherry %s, and merging the one from Wherry %s would undo fixes: install a newer command",
			record.Release, origin.Number)
	case record.Release == scaffold.PlainRelease:
		// This release was the first to write a record, and did not store the previous base. If it
		// merged into this project, that base was the first commit.
		record.Previous, err = repo.firstCommit(ctx, m.project.Config.Name())
		if errors.Is(err, errNoBase) {
			err = nil
		}
	}
	return record, err
}

// chooseBase sets m.base and m.fresh, the old and new scaffolds of the merge. It also updates the
// project's record, so that m.fresh is the base of the next merge.
func (m *Merge) chooseBase(record scaffold.Record, scratch string) (err error) {
	m.base = record.Base
	if m.reviewLastMerge(record) {
		m.base = record.Previous
		m.advice = append(m.advice, "None of the changes from the last merge were found in the project, so they are being merged again.\n"+
			"If you declined them on purpose, restore the files, and leave out --scaffold until the next release.")
	}

	m.fresh, err = freshLike(m.base, scratch)
	if err != nil {
		return err
	}

	switch {
	case !maps.EqualFunc(record.Base, m.fresh, bytes.Equal):
		scaffold.Record{Base: m.fresh, Previous: m.base}.Write(m.project.Files)
	case record.Release == "" || record.Release == scaffold.PlainRelease:
		// The scaffold is unchanged, but the record is missing or in the old format.
		scaffold.Record{Base: m.fresh, Previous: record.Previous}.Write(m.project.Files)
	}
	return nil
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
