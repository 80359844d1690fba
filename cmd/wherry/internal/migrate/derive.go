// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// derive reconstructs the record of what a migration changed in go.mod, which Undo needs. The
// record file may have been lost, and the first version of make migrate never wrote one.
//
// derive replays the migration on the backup of the original go.mod, and records the differences.
// If go mod tidy fails during the replay, the record is incomplete, and derive may add a warning to
// the project's to-do list.
func (j journal) derive(ctx context.Context) (*record, error) {
	mod, err := readMod(j.path("go.mod" + backupSuffix))
	if err != nil {
		return nil, err
	}
	before, originalStatements := directives(mod), statements(mod)

	if err := j.replayEdits(mod); err != nil {
		return nil, err
	}
	j.say("Determining what the migration changed. This may download modules.")
	tidied, tidyErr := j.tidyAside(ctx, mod)
	if tidyErr == nil {
		mod = tidied
	}

	r := &record{Changes: map[string]change{}}
	r.add(before, directives(mod))
	// tidy ran on the current code, so a new direct requirement comes from an import that the user
	// added, not from the migration.
	maps.DeleteFunc(r.Changes, isNewDirectRequirement)

	// If reverting these changes yields the original go.mod, the user has not edited it. Undo can
	// then restore the backups, so it does not matter whether tidy has failed.
	revertedStatements, err := j.statementsAfterRevert(r)
	if err != nil {
		return nil, err
	}
	if slices.Equal(revertedStatements, originalStatements) {
		r.Fingerprint = j.fingerprint()
	} else if tidyErr != nil {
		j.todo = append(j.todo, fmt.Sprintf("go.mod: check its versions. "+
			"The migration's upgrades cannot be distinguished from yours, so they were kept: %v", tidyErr))
	}
	return r, ctx.Err()
}

// replayEdits repeats on original, the go.mod from before the migration, the edits that the
// migration made itself rather than through go mod tidy. It infers these edits from the project's
// current go.mod.
func (j journal) replayEdits(original *modfile.File) error {
	for _, r := range j.mod.Replace {
		if !slices.Contains([]string{origin.ControllerRuntime, origin.Root, origin.Test}, r.Old.Path) {
			continue
		}
		if err := original.AddReplace(r.Old.Path, r.Old.Version, r.New.Path, r.New.Version); err != nil {
			return err
		}
	}

	// Later versions of the migration also raise the requirement on controller-runtime.
	if origin.Required(j.mod, origin.ControllerRuntime) == origin.API {
		return raiseRuntime(original)
	}
	return nil
}

// tidyAside returns the result of running go mod tidy with mod as the project's go.mod. It works on
// temporary files, and leaves the project unchanged.
func (j journal) tidyAside(ctx context.Context, mod *modfile.File) (*modfile.File, error) {
	dir, err := os.MkdirTemp("", "wherry-undo-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // a leftover temporary directory is harmless

	name := filepath.Join(dir, "go.mod")
	if err := errors.Join(writeMod(name, mod), copyContent(j.path("go.sum"), filepath.Join(dir, "go.sum"))); err != nil {
		return nil, err
	}
	if _, err := tool.Run(ctx, j.dir, "go", "mod", "tidy", "-modfile", name); err != nil {
		return nil, err
	}
	return readMod(name)
}

// isNewDirectRequirement reports whether c adds a requirement that is not marked "// indirect".
// Requirements on Wherry's own modules do not count.
func isNewDirectRequirement(key string, c change) bool {
	isDirect := c.To.Beside == ""
	return strings.HasPrefix(key, "require ") && c.addsLine() && isDirect && !isPin(key)
}

// statementsAfterRevert returns the statements that go.mod would have if r were reverted. It leaves
// the project unchanged.
func (j journal) statementsAfterRevert(r *record) ([]string, error) {
	mod, err := readMod(j.path("go.mod"))
	if err != nil {
		return nil, err
	}
	if err := r.revert(mod); err != nil {
		return nil, err
	}
	return statements(mod), nil
}

// statements returns the lines and comments of mod, normalized so that comparisons ignore their
// order and their grouping into blocks.
func statements(mod *modfile.File) (all []string) {
	for line := range strings.Lines(string(modfile.Format(mod.Syntax))) {
		line = strings.TrimPrefix(line, "require ")
		line = strings.TrimPrefix(line, "replace ")
		line = strings.Trim(line, "() \t\n")
		if line != "" {
			all = append(all, line)
		}
	}
	slices.Sort(all)
	return all
}
