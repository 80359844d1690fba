// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package draft

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

// archiveFolder holds backups of edits that a rollback would destroy. Projects ignore it in git.
const archiveFolder = "bin"

// rollBack restores the files to the snapshot before, after a commit has failed with the error
// cause. It returns cause, wrapped in a message that says whether the files were restored.
//
// The user may have edited one of the files while the command ran. Restoring it would destroy that
// edit, so rollBack first saves a copy in archiveFolder.
func (d *Draft) rollBack(before *snapshot, cause error) error {
	changed := d.changedByOthers(before.generated)
	if len(changed) == 0 {
		return rollbackError("nothing was changed", cause, before.restore())
	}

	var names []string
	for _, file := range changed {
		names = append(names, file.Name)
	}

	archive, err := d.writeArchive(changed)
	if err != nil {
		// The backup failed, so these files hold the only copy of the edits. Leave them alone.
		for _, name := range names {
			before.forget(d.onDisk(name))
		}
		err = fmt.Errorf("%s changed while this command ran, and no copy could be saved: %w", strings.Join(names, ", "), err)
	} else {
		cause = fmt.Errorf("%w\nThese files changed while this command ran. Their changed text is now in %s:\n  %s",
			cause, archive, strings.Join(names, "\n  "))
	}
	return rollbackError("the files were restored", cause, errors.Join(err, before.restore()))
}

// rollbackError returns the error for a failed commit. It prefixes cause with summary if the
// rollback succeeded, and otherwise appends restoreErr.
func rollbackError(summary string, cause, restoreErr error) error {
	if restoreErr != nil {
		return fmt.Errorf("%w\nand not all files could be restored: %w", cause, restoreErr)
	}
	return fmt.Errorf("%s: %w", summary, cause)
}

// changedByOthers returns the written or removed files that someone else has edited: their content
// on disk matches neither the original nor the draft. It skips files that match the patterns in
// generated.
func (d *Draft) changedByOthers(generated []string) (files []txtar.File) {
	generatedNames := Matching(d.Dir, generated)
	for _, name := range slices.Concat(d.Written(), d.Removed()) {
		text, err := os.ReadFile(d.onDisk(name))
		if err != nil || slices.Contains(generatedNames, name) {
			continue
		}

		isOriginal := bytes.Equal(text, d.seen[name])
		isDrafted := bytes.Equal(plain(text), d.written[name])
		if !isOriginal && !isDrafted {
			files = append(files, txtar.File{Name: name, Data: text})
		}
	}
	return files
}

// writeArchive writes files into a new text file in archiveFolder, and returns its name.
func (d *Draft) writeArchive(files []txtar.File) (string, error) {
	err := os.MkdirAll(d.onDisk(archiveFolder), 0o755)
	if err != nil {
		return "", err
	}
	archive, err := os.CreateTemp(d.onDisk(archiveFolder), "changed-*.txt")
	if err != nil {
		return "", err
	}

	_, err = archive.Write(txtar.Format(&txtar.Archive{Files: files}))
	err = errors.Join(err, archive.Close())
	if err != nil {
		return "", errors.Join(err, os.Remove(archive.Name()))
	}
	return path.Join(archiveFolder, filepath.Base(archive.Name())), nil
}
