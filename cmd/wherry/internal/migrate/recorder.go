// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import "maps"

// A recorder tracks what one command changes in go.mod, and saves those changes in the project's
// record file so that Undo can revert them later.
type recorder struct {
	journal journal
	record  *record

	// These fields describe the project before the command changed it.
	before         map[string]directive // the lines of go.mod
	earlierChanges map[string]change    // what earlier runs have recorded
	noUserEdits    bool                 // whether restoring the backups would have lost nothing
}

// newRecorder starts recording the changes to p. In a project that is not migrated yet, it also
// makes the backups.
func newRecorder(p *project) (*recorder, error) {
	j := journal{p}
	r, err := j.begin()
	if err != nil {
		return nil, err
	}

	return &recorder{
		journal:        j,
		record:         r,
		before:         directives(p.mod),
		earlierChanges: r.Changes,
		noUserEdits:    r.Fingerprint == j.fingerprint(),
	}, nil
}

// save writes the record with the changes so far. It can be called repeatedly, because each call
// recomputes the changes of the whole run, and adds them to those of earlier runs.
func (r *recorder) save() error {
	r.record.Changes = maps.Clone(r.earlierChanges)
	r.record.add(r.before, directives(r.journal.mod))

	// Clear the fingerprint if the user has made edits, or Undo would restore the backups over them.
	r.record.Fingerprint = ""
	if r.noUserEdits {
		r.record.Fingerprint = r.journal.fingerprint()
	}
	return r.record.write(r.journal.path(recordFile))
}
