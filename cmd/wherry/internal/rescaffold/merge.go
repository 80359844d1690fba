// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// A Merge is a project with a merged scaffold that is not written yet.
type Merge struct {
	out         io.Writer
	project     *project.Project
	base, fresh scaffold.Base

	added, conflicts []string
	missed           map[string]missedChange // by the name of the file
	onMissed         string                  // what to tell the user about them
	advice           []string
	mustRender       map[string]bool // by the directory of a kustomization
	brokenBefore     []string        // the change.BrokenBindings from before the merge
}

// Plan merges the scaffold into the project that dir is in, in memory. It fails if git could not take the result back. If the project
// has no base, it prints how the files differ from a new scaffold, and fails.
func Plan(ctx context.Context, out io.Writer, dir string) (*Merge, error) {
	p, err := project.Open(dir)
	if err != nil {
		return nil, err
	}
	err = tool.Check("go", "make", "git")
	if err != nil {
		return nil, err
	}
	scratch, err := os.MkdirTemp("", "wherry-scaffold-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(scratch) }() // what is left only takes room
	m := &Merge{out: out, project: p, missed: map[string]missedChange{}}
	err = m.plan(ctx, scratch)
	if err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}
	return m, nil
}

func (m *Merge) plan(ctx context.Context, scratch string) error {
	repo := repository{m.Dir()}
	err := repo.checkClean(ctx)
	if err != nil {
		return err
	}
	record, err := m.readRecord(ctx, repo)
	if errors.Is(err, errNoBase) {
		return errors.Join(err, showDifferences(ctx, m.out, m.project, scratch))
	}
	if err != nil {
		return err
	}
	err = m.checkResolved(record.Base)
	if err != nil {
		return err
	}
	err = m.chooseBase(record, scratch)
	if err != nil {
		return err
	}
	err = m.mergeAll(ctx, scratch)
	if err != nil {
		return err
	}
	err = repo.checkTracked(ctx, m.project.Files.Written())
	if err != nil {
		return err
	}
	m.onMissed, err = m.describeMissed(ctx, scratch)
	if err != nil {
		return err
	}
	m.tryOverlays(ctx)
	return context.Cause(ctx)
}

// freshLike returns today's scaffold with the names of a base.
func freshLike(base scaffold.Base, scratch string) (scaffold.Base, error) {
	config, err := project.ParseConfig(base[project.ConfigFile])
	if err != nil {
		return nil, fmt.Errorf("in the base of the merge: %w", err)
	}
	fresh, err := freshFor(config, scratch)
	if err != nil {
		return nil, err
	}
	fresh[project.ConfigFile] = base[project.ConfigFile] // the project's own is never merged
	return fresh, nil
}

func freshFor(config *project.Config, scratch string) (scaffold.Base, error) {
	p, err := scaffold.Like(config).Draft(filepath.Join(scratch, "unwritten"))
	if err != nil {
		return nil, err
	}
	return scaffold.BaseOf(p.Files), nil
}

func (m *Merge) mergeAll(ctx context.Context, scratch string) error {
	replaced := m.replacedNames()
	keepOwnLines(m.base, m.fresh)
	keepScheme(m.base, m.fresh)
	keepFlagVariables(m.base, m.fresh)
	keepCPUUnlimited(m.base, m.fresh)
	m.keepOwnData(m.base, m.fresh)
	for _, step := range []func() error{m.checkScriptNames, m.fixUserRoles, m.fixCARole, m.addNewFiles} {
		err := step()
		if err != nil {
			return err
		}
	}
	for _, name := range m.fresh.Names() {
		err := m.mergeFile(ctx, scratch, name)
		if err != nil {
			return err
		}
	}
	m.adviseOnIgnored(ctx)
	m.adviseOnCollisions()
	m.adviseOnNamespaces()
	m.adviseOnIndexes()
	m.adviseOnNestedModules()
	m.adviseOnNames(replaced)
	return nil
}

// addNewFiles adds the files that the base lacks.
func (m *Merge) addNewFiles() error {
	for _, name := range m.fresh.Names() {
		text := m.fresh[name]
		own, _ := m.project.Files.Read(name) // usually there is none
		// If the user has another file of that name, the two are merged without a base.
		if m.base[name] != nil || m.project.Files.Has(name) && !bytes.Equal(own, text) {
			continue
		}
		isResource, err := m.takeFromFresh(name)
		if err != nil {
			return err
		}
		err = m.add(name, text, isResource)
		if err != nil {
			return err
		}
	}
	return nil
}

// takeFromFresh keeps a file out of the merge, together with its line in the resources of its kustomization. git would see a conflict
// between that line and those that wherry add has appended.
func (m *Merge) takeFromFresh(name string) (isResource bool, err error) {
	delete(m.fresh, name)
	list := path.Join(path.Dir(name), project.KustomizationNames[0])
	if m.base[list] == nil || m.fresh[list] == nil {
		return false, nil
	}
	file, err := yamlsource.Parse(list, m.fresh[list])
	if err != nil {
		return false, err
	}
	k := yamlsource.Kustomization{File: file}
	isResource = k.Has(path.Base(name))
	err = k.Remove(path.Base(name))
	m.fresh[list] = file.Bytes()
	return isResource, err
}

// add gives the project a file, unless it has one of that name, or the user has deleted the directory or the kustomization for it.
func (m *Merge) add(name string, text []byte, isResource bool) error {
	dir := path.Dir(name)
	inBase := slices.ContainsFunc(m.base.Names(), func(other string) bool { return path.Dir(other) == dir })
	_, hasList := m.project.Kustomization(dir)
	own, _ := m.project.Files.Read(name) // usually there is none
	isUsers := m.project.Files.Has(name) && evidenceOf(nil, text, own) < 0
	if isUsers || inBase && !m.project.Files.Has(dir) || isResource && !hasList {
		m.miss(name, nil, text)
		return nil
	}
	// A file that is left from a discarded merge still needs its line in the kustomization.
	if !m.project.Files.Has(name) {
		m.project.Files.Write(name, text)
		m.added = append(m.added, name)
	}
	if !isResource {
		return nil
	}
	return m.project.EditKustomization(dir, func(k yamlsource.Kustomization) error { return k.Add("- " + path.Base(name) + "\n") })
}

func (m *Merge) mergeFile(ctx context.Context, scratch, name string) error {
	if bytes.Equal(m.base[name], m.fresh[name]) {
		return nil
	}
	own, err := m.project.Files.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		m.miss(name, m.base[name], m.fresh[name])
		return nil
	}
	if err != nil {
		return err
	}
	merged, clean, err := mergeText(ctx, scratch, own, m.base[name], m.fresh[name])
	if err == nil && !clean && name == "Makefile" {
		if again, ok := mergeBeforeAppended(ctx, scratch, own, m.base[name], m.fresh[name]); ok {
			merged, clean = again, true
		}
	}
	if err != nil {
		return fmt.Errorf("merge %s: %w", name, err)
	}
	if !clean {
		m.conflicts = append(m.conflicts, name)
	}
	m.project.Files.Write(name, merged)
	return nil
}

// Dir returns the directory of the project.
func (m *Merge) Dir() string { return m.project.Files.Dir }

// Write writes all files or none, and lists them. Conflicts are an error, and stay in the files with git's markers.
func (m *Merge) Write() error {
	written := m.project.Files.Written()
	err := m.project.Files.Commit(nil, func() error { return nil })
	if err != nil {
		return fmt.Errorf("the modules are upgraded; in the scaffold, %w", err)
	}
	merged := slices.DeleteFunc(slices.Clone(written), func(name string) bool {
		return slices.Contains(m.added, name) || slices.Contains(m.conflicts, name)
	})
	last := "Nothing is committed. To take the changes back, run git stash --include-untracked -- . in " + m.Dir()
	switch {
	case len(written) > 0:
	case m.onMissed != "":
		last = "Apart from that, the scaffold is up to date."
	default:
		last = "The scaffold is up to date."
	}
	report := paragraphs(m.onMissed, change.Listing("Updated:", merged), change.Listing("Added:", m.added), paragraphs(m.advice...), last)
	_, _ = fmt.Fprintf(m.out, "\n%s\n\n", report) // a closed output is no reason to stop halfway
	if len(m.conflicts) == 0 {
		return nil
	}
	return fmt.Errorf("%s\nIn each, edit the lines from <<<<<<< to >>>>>>>. Then run go mod tidy and make test, and commit all changes.\n"+
		"After that, repeat this command, which checks your overlays",
		change.Listing("the project is upgraded, but your edits conflict with the new scaffold in these files:", m.conflicts))
}

// paragraphs joins the parts that are not empty.
func paragraphs(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n")
}

// showDifferences prints a diff from the project's files to those of a new project with its names.
func showDifferences(ctx context.Context, out io.Writer, p *project.Project, scratch string) error {
	fresh, err := freshFor(p.Config, scratch)
	if err != nil {
		return err
	}
	delete(fresh, project.ConfigFile)
	both := draft.New(scratch)
	for name, text := range fresh {
		both.Write("new/"+name, text)
		own, err := p.Files.Read(name)
		if err == nil { // a missing file is shown as a new one
			both.Write("yours/"+name, own)
		}
	}
	err = errors.Join(os.Mkdir(filepath.Join(scratch, "yours"), 0o700), both.Flush())
	if err != nil {
		return err
	}
	return diff(ctx, out, scratch, "yours", "new")
}
