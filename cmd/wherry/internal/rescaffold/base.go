// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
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

var errNoBase = errors.New("there is no base for a merge: restore " + scaffold.BaseFile + " from version control")

// byHand is the way across for a project that has no base.
const byHand = "To upgrade without a merge, copy the Makefile's changes and any others that you want from the differences above. " +
	"They compare your project with one that has only your first kind, so keep the lines for the others.\n" +
	"Then copy " + scaffold.BaseFile + " from a new project with the same names, commit, and repeat this command"

// readRecord returns the project's copy of the scaffold that it last received, which serves as the
// merge base.
func (m *Merge) readRecord() (scaffold.Record, error) {
	record, err := scaffold.ReadRecord(m.project.Files)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return record, errNoBase
	case err != nil:
		return record, err
	case semver.Compare("v"+record.Release, "v"+origin.Number) > 0:
		return record, fmt.Errorf("the project's scaffold is from Wherry %s, "+
			"and merging the one from Wherry %s would undo fixes: install a newer command", record.Release, origin.Number)
	}
	return record, nil
}

// updateRecord makes m.fresh the base of the next merge, if it differs from m.base.
func (m *Merge) updateRecord() {
	if !maps.EqualFunc(m.base, m.fresh, bytes.Equal) {
		scaffold.Record{Base: m.fresh, Previous: m.base}.Write(m.project.Files)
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
