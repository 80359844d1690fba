// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

const (
	// backupSuffix is appended to go.mod and go.sum to name their copies from before the migration.
	backupSuffix = ".orig"
	// recordFile is the JSON file that lists the migration's changes to go.mod. See record.
	recordFile = "go.mod.undo"
)

// A journal manages the files that a migration leaves in a project so that it can be undone: the
// backups of go.mod and go.sum, and the record of which lines it changed.
type journal struct{ *project }

// fingerprint returns a hash of go.mod and go.sum as they are on disk. Comparing it with the hash
// in the record shows whether the user has edited them since the migration.
func (j journal) fingerprint() string {
	// Read errors are left to project.atomically, which reports them before anything is changed.
	mod, _ := content(j.path("go.mod"))
	sum, _ := content(j.path("go.sum"))
	return fmt.Sprintf("%x", sha256.Sum256(append(mod, sum...)))
}

// migrated reports whether the project has a migration that can be undone.
func (j journal) migrated() bool { return usesWherry(j.mod) && exists(j.path(recordFile)) }

// isLost reports whether Wherry already replaces controller-runtime, but there is no record. Backups
// and a record that began now would take the migrated go.mod for the original.
func (j journal) isLost() bool {
	replacesRuntime := slices.ContainsFunc(j.mod.Replace, func(r *modfile.Replace) bool {
		return r.Old.Path == origin.ControllerRuntime && path.Base(r.New.Path) == "compat"
	})
	return usesWherry(j.mod) && replacesRuntime && !exists(j.path(recordFile))
}

// checkBackupPaths returns an error if writing the backups would overwrite unrelated files, such as
// the .orig files of a merge tool.
func (j journal) checkBackupPaths() error {
	if j.migrated() || j.isLost() { // no backups are written
		return nil
	}

	for _, name := range []string{"go.mod", "go.sum"} {
		text, readErr := content(j.path(name))
		backup, backupErr := content(j.path(name + backupSuffix))
		if err := errors.Join(readErr, backupErr); err != nil {
			return err
		}

		if backup != nil && !bytes.Equal(text, backup) {
			return fmt.Errorf("%s already exists, but the migration needs that path to back up %s: move the file away first",
				j.path(name+backupSuffix), name)
		}
	}
	return nil
}

// begin returns the record that this run of the migration will extend. On the first run, it makes
// the backups and returns a record with no changes.
func (j journal) begin() (*record, error) {
	if j.migrated() {
		return j.read()
	}

	// Copy go.mod last, so that its backup exists only once both copies are complete.
	for _, name := range []string{"go.sum", "go.mod"} {
		if err := copyContent(j.path(name), j.path(name+backupSuffix)); err != nil {
			return nil, err
		}
	}

	return &record{
		Changes:     map[string]change{},
		Fingerprint: j.fingerprint(),
		WorkspaceGo: j.workspace.goVersion(),
	}, nil
}

// read loads the record.
func (j journal) read() (*record, error) {
	text, err := os.ReadFile(j.path(recordFile))
	if err != nil {
		return nil, err
	}

	var r record
	if err := json.Unmarshal(text, &r); err != nil || len(r.Changes) == 0 {
		return nil, fmt.Errorf("%s is corrupt: restore it, or remove it; without it, the migration can only be reverted by hand",
			j.path(recordFile))
	}
	return &r, nil
}
