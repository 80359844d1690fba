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
	"os/exec"
	"path/filepath"
	"strings"

	configv3 "sigs.k8s.io/kubebuilder/v4/pkg/config/v3"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// FirstVersion is the API version of a new project, unless its Options name another.
const FirstVersion = "v1alpha1"

// Options describe a new project.
type Options struct {
	Module   string // github.com/you/backup
	Group    string // storage.example.com
	Kind     string // Backup
	Plural   string // backups; empty for the regular one
	Webhooks bool

	Version       string // v1; empty for v1alpha1
	ClusterScoped bool
}

func (o Options) version() string { return cmp.Or(o.Version, FirstVersion) }

func (o Options) check() error {
	return cmp.Or(checkModule(o.Module), checkGroup(o.Group), checkKind(o.Kind), checkPlural(o.Plural), checkVersion(o.version()))
}

// New writes a project into dir, which is empty or missing, and commits it to a git repository there. If it fails, it leaves
// nothing behind.
func New(ctx context.Context, out io.Writer, from origin.Origin, dir string, o Options) error {
	dir, wrong := newFolder(from, dir)
	if err := cmp.Or(o.check(), wrong, checkTools("go", "make", "git")); err != nil {
		return err
	}
	p := newProject(dir)
	if err := p.begin(from, o); err != nil {
		return err
	}
	created := firstMissing(dir)
	_, _ = fmt.Fprintln(out, "Getting the modules and generating the manifests. The first time this takes a minute or two.")
	if err := p.finish(ctx, from); err != nil {
		return errors.Join(err, removeProject(dir, created))
	}
	if _, found := builtin(o.Kind); found {
		_, _ = fmt.Fprintf(out, "\nThis %s is a new kind of your own. To reconcile the %[1]s of Kubernetes, write the project with another kind, and run wherry add controller %[1]s in it.\n", o.Kind)
	}
	_, err := fmt.Fprintf(out, "\n%s has an operator for %s in %s. Try next:\n\n  cd %s\n"+
		"  make test   # runs the whole operator on a real API server\n  make run    # runs it until Ctrl-C, for you to try\n", dir, o.Kind, o.Group, tool.Quote(dir))
	return err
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

func checkTools(names ...string) error {
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("there is no %s command: install it, or add its folder to PATH", name)
		}
	}
	return nil
}

// begin makes the files of a new project, in memory.
func (p *project) begin(from origin.Origin, o Options) error {
	group, domain, _ := strings.Cut(o.Group, ".")
	p.config = &configv3.Cfg{
		Version: configv3.Version, Domain: domain, Repository: o.Module, Name: projectName(o.Module),
		PluginChain: []string{"go.kubebuilder.io/v4"},
	}
	r := newResource(resource.GVK{Group: group, Domain: domain, Version: o.version(), Kind: o.Kind}, o.Plural, !o.ClusterScoped)
	v := p.values(r)
	// The example puts its children into the namespace of their owner.
	v.Example = v.Namespaced
	controller := []string{"example"}
	if !v.Example {
		controller = []string{"controller", "controller_test"}
	}
	if from.Checkout != "" {
		v.PinCommand = origin.PinCommand
	}
	if err := p.render(v, append([]string{"project", "config", "package", "kind"}, controller...)...); err != nil {
		return err
	}
	if o.Webhooks {
		return p.addWebhook(r, v)
	}
	return p.record(r)
}

// finish writes a new project, with what tools make of it.
func (p *project) finish(ctx context.Context, from origin.Origin) error {
	if err := p.flush(); err != nil {
		return err
	}
	if err := from.PinFile(p.dir); err != nil {
		return err
	}
	if _, err := tool.Run(ctx, p.dir, "go", "mod", "tidy"); err != nil {
		return err
	}
	if err := p.generate(ctx); err != nil {
		return err
	}
	for _, args := range [][]string{{"init", "--quiet"}, {"add", "--all"}} {
		if _, err := tool.Run(ctx, p.dir, "git", args...); err != nil {
			return err
		}
	}
	var author []string
	if _, err := tool.Run(ctx, p.dir, "git", "var", "GIT_COMMITTER_IDENT"); err != nil { // git knows no name and address of the user
		author = []string{"-c", "user.name=wherry new", "-c", "user.email=new@wherry.invalid"}
	}
	_, err := tool.Run(ctx, p.dir, "git", append(author, "commit", "--quiet", "--no-verify", "--no-gpg-sign", "--message", "Write an operator with wherry new")...)
	return err
}

// removeProject empties dir, and removes the folders from there up to created.
func removeProject(dir, created string) error {
	entries, _ := os.ReadDir(dir) // it may never have been made
	var errs []error
	for _, entry := range entries {
		errs = append(errs, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}
	removeEmpty(dir, created)
	return errors.Join(errs...)
}
