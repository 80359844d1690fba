// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

const (
	// kept is the suffix under which go.mod and go.sum are kept as they were.
	kept       = ".orig"
	recordFile = "go.mod.undo"
)

// record tells the changes of a migration from later ones of the user.
type record struct {
	Changes map[string]change `json:"changes"`
	// Fingerprint is that of go.mod and go.sum if only migrations have changed them: then the kept copies lack nothing.
	Fingerprint string `json:"fingerprint,omitempty"`
	// WorkspaceGo is the former go line of go.work.
	WorkspaceGo string `json:"workspaceGo,omitempty"`
}

type change struct {
	From directive `json:"from,omitzero"`
	To   directive `json:"to,omitzero"`
}

// add records one more run of a migration.
func (r *record) add(before, after map[string]directive) {
	keys := slices.Concat(pins, slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after)))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		c, pin := change{From: before[key], To: after[key]}, isPin(key)
		if c.From == c.To && !pin {
			continue
		}
		if earlier, ok := r.Changes[key]; ok && (pin || earlier.To == c.From) {
			c.From = earlier.From
			if pin { // other comments on it are the user's
				c.To.Above, c.To.Beside = earlier.To.Above, earlier.To.Beside
			}
		}
		r.Changes[key] = c
	}
}

// revert takes back each change to a line that the user has not changed since, and the pins in any case.
func (r *record) revert(mod *modfile.File) error {
	current := directives(mod)
	for _, key := range slices.Sorted(maps.Keys(r.Changes)) {
		c, has := r.Changes[key], current[key]
		back := c.From
		if has != c.To {
			if !isPin(key) && (has.Value != c.To.Value || back.Value == "") {
				continue
			}
			back.Above, back.Beside = has.Above, has.Beside
		}
		if note := strings.TrimSpace(has.Above + "\n" + strings.TrimSuffix(has.Beside, "// indirect")); back.Value == "" && note != "" {
			mod.AddComment(note) // the user's words outlive the line
		}
		if err := set(mod, key, back); err != nil {
			return err
		}
	}
	return nil
}

func (r *record) write(name string) error {
	text, err := json.MarshalIndent(r, "", "\t")
	if err != nil {
		return err
	}
	return draft.Overwrite(name, append(text, '\n'))
}

// A journal is what a project keeps so that its migration can be taken back: the record, and copies of go.mod and go.sum.
type journal struct{ *project }

func (j journal) fingerprint() string {
	// atomically has found both readable or absent.
	mod, _ := content(j.path("go.mod"))
	sum, _ := content(j.path("go.sum"))
	return fmt.Sprintf("%x", sha256.Sum256(append(mod, sum...)))
}

// migrated reports whether there is a migration to take back.
func (j journal) migrated() bool {
	return usesWherry(j.mod) && (exists(j.path(recordFile)) || exists(j.path("go.mod"+kept)))
}

// hasOnlyCopies reports whether the first make migrate has moved the project, which wrote no record. A merge leaves files of the same
// names, but those have Wherry already.
func (j journal) hasOnlyCopies() bool {
	former, err := readMod(j.path("go.mod" + kept))
	return err == nil && j.migrated() && !needsWherry(former)
}

// checkKept refuses to write the copies over other files of their names, such as those of a merge.
func (j journal) checkKept() error {
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err1 := content(j.path(name))
		other, err2 := content(j.path(name + kept))
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		if other != nil && !bytes.Equal(text, other) && !j.migrated() {
			return fmt.Errorf("%s is where a migration keeps its copy of %s: move it away first", j.path(name+kept), name)
		}
	}
	return nil
}

// begin returns the record of earlier runs. In the first one it makes the copies.
func (j journal) begin(ctx context.Context) (*record, error) {
	if j.migrated() {
		return j.read(ctx)
	}
	for _, name := range []string{"go.sum", "go.mod"} { // go.mod last: it shows that both are kept
		if err := copyContent(j.path(name), j.path(name+kept)); err != nil {
			return nil, err
		}
	}
	return &record{Changes: map[string]change{}, Fingerprint: j.fingerprint(), WorkspaceGo: j.workspace.goVersion()}, nil
}

func (j journal) read(ctx context.Context) (*record, error) {
	text, err := content(j.path(recordFile))
	if err != nil {
		return nil, err
	}
	if text == nil {
		return j.derive(ctx)
	}
	var r record
	if err := json.Unmarshal(text, &r); err != nil || len(r.Changes) == 0 {
		return nil, fmt.Errorf("%s is damaged: remove it, go.mod%s is enough", j.path(recordFile), kept)
	}
	return &r, nil
}

// derive is for a migration that left only the copies, as the first make migrate did. It repeats that one on the side.
func (j journal) derive(ctx context.Context) (*record, error) {
	mod, err := readMod(j.path("go.mod" + kept))
	if err != nil {
		return nil, err
	}
	before, lines := directives(mod), statements(mod)
	for _, r := range j.mod.Replace {
		if slices.Contains([]string{origin.ControllerRuntime, origin.Root, origin.Test}, r.Old.Path) {
			if err := mod.AddReplace(r.Old.Path, r.Old.Version, r.New.Path, r.New.Version); err != nil {
				return nil, err
			}
		}
	}
	if origin.Required(j.mod, origin.ControllerRuntime) == origin.API { // a later migration, whose record is lost
		if err := raiseRuntime(mod); err != nil {
			return nil, err
		}
	}
	j.say("Finding out what the migration has changed. This may download modules.")
	if tidied, err := j.tidyAside(ctx, mod); err == nil {
		mod = tidied
	} else {
		j.todo = append(j.todo, fmt.Sprintf("go.mod: check its versions. Those that the migration raised cannot be told from yours, and stay: %v", err))
	}
	r := &record{Changes: map[string]change{}}
	r.add(before, directives(mod))
	// A new direct requirement is for an import that the user has added.
	maps.DeleteFunc(r.Changes, func(key string, c change) bool {
		return strings.HasPrefix(key, "require ") && c.From.Value == "" && c.To.Beside == "" && !isPin(key)
	})
	reverted, err := readMod(j.path("go.mod"))
	if err != nil {
		return nil, err
	}
	if err := r.revert(reverted); err != nil {
		return nil, err
	}
	if slices.Equal(statements(reverted), lines) {
		r.Fingerprint, j.todo = j.fingerprint(), nil
	}
	return r, ctx.Err()
}

// tidyAside returns what go mod tidy would make of mod, if that were the project's.
func (j journal) tidyAside(ctx context.Context, mod *modfile.File) (*modfile.File, error) {
	dir, err := os.MkdirTemp("", "wherry-undo-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // what is left only takes room
	name := filepath.Join(dir, "go.mod")
	if err := errors.Join(writeMod(name, mod), copyContent(j.path("go.sum"), filepath.Join(dir, "go.sum"))); err != nil {
		return nil, err
	}
	if _, err := tool.Run(ctx, j.dir, "go", "mod", "tidy", "-modfile", name); err != nil {
		return nil, err
	}
	return readMod(name)
}

// statements returns the lines and comments of mod, regardless of their order and of how requirements are grouped.
func statements(mod *modfile.File) (all []string) {
	for line := range strings.Lines(string(modfile.Format(mod.Syntax))) {
		if line = strings.Trim(strings.TrimPrefix(strings.TrimPrefix(line, "require "), "replace "), "() \t\n"); line != "" {
			all = append(all, line)
		}
	}
	slices.Sort(all)
	return all
}
