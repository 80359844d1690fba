// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// FirstVersion is the API version of a project's first kind, unless the user names another.
const FirstVersion = "v1alpha1"

// New writes a project. Without Group and Kind, it has no kind of its own.
type New struct {
	From   origin.Origin
	Module string // github.com/you/backup
	Name   string // backup; empty for the last part of Module

	Group         string // storage.example.com
	Kind          string // Backup
	Plural        string // backups; empty for the regular one
	Version       string // v1; empty for FirstVersion
	ClusterScoped bool
	Webhooks      bool
}

// Created is the result of New.
type Created struct {
	Dir, Group, Kind string

	around surroundings
}

func (c Created) String() string {
	const steps = "  make test\n  make run\n\n" +
		"The tests run the whole operator on a real API server. The last command runs it until Ctrl-C, for you to try.\n"
	enter := "  cd " + tool.Quote(c.Dir) + "\n" + c.around.steps()
	if c.Kind == "" {
		return fmt.Sprintf("%s\n%s has an operator without a kind of its own. Try next:\n\n%s"+
			"  wherry add controller Ingress\n%sInstead of Ingress, you can name another kind that it is to act on.\n",
			c.around.notes(), c.Dir, enter, steps)
	}
	pointer := ""
	if _, isBuiltin := builtin(c.Kind); isBuiltin {
		pointer = fmt.Sprintf("\nThis %s is a new kind of your own. To reconcile the %[1]s of Kubernetes, "+
			"write the project without --group and --kind, and run wherry add controller %[1]s in it.\n", c.Kind)
	}
	return fmt.Sprintf("%s%s\n%s has an operator for %s in %s. Try next:\n\n%s%s",
		pointer, c.around.notes(), c.Dir, c.Kind, c.Group, enter, steps)
}

// Run writes the project into dir, which is empty or missing. It commits it to a new git repository there, unless dir is part of one
// already: that is left as it is. If Run fails, it leaves nothing behind.
func (n New) Run(ctx context.Context, progress io.Writer, dir string) (Created, error) {
	dir, wrong := newFolder(n.From, dir)
	err := cmp.Or(n.check(), wrong, tool.Check("go", "make", "git"))
	if err != nil {
		return Created{}, err
	}
	p, err := n.Draft(dir)
	if err != nil {
		return Created{}, err
	}
	BaseOf(p.Files).Record(p.Files)
	created := draft.FirstMissing(dir)
	_, _ = fmt.Fprintln(progress, "Getting the modules and generating the manifests. The first time this takes a minute or two.")
	around, err := n.finish(ctx, p.Files)
	if err != nil {
		return Created{}, errors.Join(err, removeProject(dir, created))
	}
	return Created{dir, n.Group, n.Kind, around}, nil
}

func (n New) version() string { return cmp.Or(n.Version, FirstVersion) }

func (n New) check() error {
	err := project.CheckModule(n.Module)
	switch describesKind := n.Plural != "" || n.ClusterScoped || n.version() != FirstVersion; {
	case err != nil:
		return err
	case n.Kind != "":
		return cmp.Or(project.CheckGroup(n.Group), project.CheckKind(n.Kind), project.CheckPlural(n.Plural), project.CheckVersion(n.version()))
	case n.Group != "" || describesKind:
		return fmt.Errorf("%w; for an operator without a kind of its own, give only --module", project.CheckKind(""))
	}
	return nil
}

// newFolder returns the absolute path of a folder that does not exist yet, or is empty.
func newFolder(from origin.Origin, dir string) (string, error) {
	if dir == "" {
		return "", errors.New("DIR is missing: give a new folder, such as ../backup")
	}
	if strings.HasPrefix(dir, "~") {
		return "", fmt.Errorf("the folder %q begins with ~, which your shell did not replace: write $HOME", dir)
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if in, err := filepath.Rel(from.Checkout, abs); err == nil && filepath.IsLocal(in) {
		return "", fmt.Errorf("the folder %q is inside the checkout of Wherry: choose one outside, such as ../backup", dir)
	}
	entries, err := os.ReadDir(abs)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("the folder %q cannot be used: %w", dir, err)
	}
	if len(entries) > 0 {
		return "", fmt.Errorf("the folder %q is not empty: choose a new one", dir)
	}
	return abs, nil
}

// Draft returns the project in memory, without what tools make of it.
func (n New) Draft(dir string) (*project.Project, error) {
	group, domain, _ := strings.Cut(n.Group, ".")
	p, err := project.New(dir, n.Module, n.Name, domain)
	if err != nil {
		return nil, err
	}
	r := newResource(resource.GVK{Group: group, Domain: domain, Version: n.version(), Kind: n.Kind}, n.Plural, !n.ClusterScoped)
	v, templates := p.Values(r), []string{"package", "kind", "controller", "controller_test"}
	switch {
	case n.Kind == "":
		v = project.Values{Module: v.Module, Project: v.Project, Namespaced: true}
		templates = []string{"no_kind"}
	case v.Namespaced: // the example puts its children into the namespace of their owner
		v.Example = true
		templates = []string{"package", "kind", "example"}
	}
	if n.From.Checkout != "" {
		v.PinCommand = origin.PinCommand
	}
	err = project.Render(p, v, append([]string{"project", "config"}, templates...)...)
	if err == nil && !v.Namespaced {
		first := v
		first.Example = true // its test has the plain name TestFaults, as that of the example has
		err = project.Render(p, first, "faults_test")
	}
	switch {
	case err != nil || n.Kind == "":
		return p, err
	case n.Webhooks:
		_, err = addWebhook(p, r, v)
		return p, err
	}
	return p, p.Config.Record(r)
}

// finish writes the project, and commits it unless a repository of the user is around it.
func (n New) finish(ctx context.Context, files *draft.Draft) (surroundings, error) {
	err := n.write(ctx, files)
	if err != nil {
		return surroundings{}, err
	}
	around := findSurroundings(ctx, files.Dir)
	if around.repository != "" {
		return around, nil
	}
	return around, commitAll(ctx, files.Dir)
}

// write writes the project, with what tools make of it.
func (n New) write(ctx context.Context, files *draft.Draft) error {
	err := files.Flush()
	if err != nil {
		return err
	}
	err = n.From.PinFile(files.Dir)
	if err != nil {
		return err
	}
	_, err = tool.Run(ctx, files.Dir, "go", "mod", "tidy")
	if err != nil {
		return err
	}
	_, err = change.Generate(ctx, files.Dir) // a new project has nothing to warn of
	return err
}

func commitAll(ctx context.Context, dir string) error {
	for _, args := range [][]string{{"init", "--quiet"}, {"add", "--all"}} {
		_, err := tool.Run(ctx, dir, "git", args...)
		if err != nil {
			return err
		}
	}
	commit := []string{"commit", "--quiet", "--no-verify", "--no-gpg-sign", "--message", FirstCommit}
	_, err := tool.Run(ctx, dir, "git", "var", "GIT_COMMITTER_IDENT")
	if err != nil { // git knows no name and address of the user
		commit = append([]string{"-c", "user.name=wherry new", "-c", "user.email=new@wherry.invalid"}, commit...)
	}
	_, err = tool.Run(ctx, dir, "git", commit...)
	return err
}

// removeProject empties dir, and removes the folders from there up to created.
func removeProject(dir, created string) error {
	entries, _ := os.ReadDir(dir) // it may never have been made
	var errs []error
	for _, entry := range entries {
		errs = append(errs, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}
	draft.RemoveEmpty(dir, created)
	return errors.Join(errs...)
}
