// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/afero"
	"sigs.k8s.io/kubebuilder/v4/pkg/config"
	"sigs.k8s.io/kubebuilder/v4/pkg/config/store/yaml"
	configv3 "sigs.k8s.io/kubebuilder/v4/pkg/config/v3"
	"sigs.k8s.io/kubebuilder/v4/pkg/machinery"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// project is a folder with changes that are not written yet.
type project struct {
	dir     string
	files   afero.Afero     // the folder as it will be
	changed afero.Afero     // the files that were written to, in memory
	removed map[string]bool // the files that are to be removed; files still has them
	config  config.Config
	// resources are the project's own kinds before the change, once for each version.
	resources []resource.Resource
	// withoutKeep is set if new code must not import package keep.
	withoutKeep bool
	// advice is printed after a change.
	advice string
	// next is the step that the user should take after a change.
	next string
	// verify, if set, runs after make generate. An error puts the files back.
	verify func(context.Context) error
}

func newProject(dir string) *project {
	changed := afero.NewMemMapFs()
	files := afero.NewCopyOnWriteFs(afero.NewBasePathFs(afero.NewOsFs(), dir), changed)
	return &project{dir: dir, files: afero.Afero{Fs: files}, changed: afero.Afero{Fs: changed}, removed: map[string]bool{}, next: "make test"}
}

// open returns the project that dir is in.
func open(dir string) (*project, error) {
	dir, err := findRoot(dir)
	if err != nil {
		return nil, err
	}
	p := newProject(dir)
	store := yaml.New(machinery.Filesystem{FS: p.files})
	if err := store.Load(); err != nil {
		return nil, fmt.Errorf("correct the file PROJECT: %w", err)
	}
	p.config = store.Config()
	all, err := p.config.GetResources()
	if err != nil {
		return nil, err
	}
	p.resources = slices.DeleteFunc(all, func(r resource.Resource) bool { return !r.HasAPI() })
	if len(p.resources) == 0 || p.config.IsMultiGroup() {
		return nil, errors.New("this command needs a project with exactly one API group: use kubebuilder create here")
	}
	if helpers, _ := p.files.ReadFile("test/e2e/e2e_test.go"); !strings.Contains(string(helpers), "operatortest") {
		return nil, errors.New("this command needs the layout that wherry new writes, with its test/e2e/e2e_test.go: use kubebuilder create here")
	}
	return p, nil
}

func findRoot(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(filepath.Join(dir, yaml.DefaultPath)); err == nil && !info.IsDir() {
			return dir, nil
		}
	}
	return "", errors.New("there is no file PROJECT here or above: go to the folder of a project, or write one with wherry new")
}

// Kinds returns the kinds of the project that dir is in, if there is one.
func Kinds(dir string) []string {
	p, err := open(dir)
	if err != nil {
		return nil
	}
	return p.kinds()
}

func (p *project) kinds() (kinds []string) {
	for _, r := range p.resources {
		kinds = append(kinds, r.Kind)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// hub returns the version of a kind that others are converted to, or else its first.
func (p *project) hub(kind string) (resource.Resource, error) {
	versions := p.versions(kind)
	if len(versions) == 0 {
		return resource.Resource{}, fmt.Errorf("the project has no kind %q: choose from %s, or run wherry add kind first", kind, strings.Join(p.kinds(), ", "))
	}
	return versions[max(0, slices.IndexFunc(versions, resource.Resource.HasConversionWebhook))], nil
}

// stored returns the version of a kind that the API server stores and the project's code uses.
func (p *project) stored(kind string) (resource.Resource, error) {
	for _, r := range p.versions(kind) {
		// A file that cannot be read has no marker. Commands that need the file report it.
		if text, _ := p.files.ReadFile(p.values(r).typesFile()); storageMarker.Match(text) {
			return r, nil
		}
	}
	return p.hub(kind)
}

// version returns one version of a kind that the project has.
func (p *project) version(kind, version string) (resource.Resource, error) {
	var names []string
	for _, r := range p.versions(kind) {
		if r.Version == version {
			return r, nil
		}
		names = append(names, r.Version)
	}
	return resource.Resource{}, fmt.Errorf("%s has no version %q, only %s", kind, version, strings.Join(names, ", "))
}

func (p *project) versions(kind string) []resource.Resource {
	return slices.DeleteFunc(slices.Clone(p.resources), func(r resource.Resource) bool { return r.Kind != kind })
}

// record adds r to the file PROJECT, or merges it with its entry.
func (p *project) record(r resource.Resource) error {
	r.Path = resource.APIPackagePath(p.config.GetRepository(), r.Group, r.Version, false)
	if err := p.config.UpdateResource(r); err != nil {
		return err
	}
	return p.saveConfig()
}

// editEntries changes the entries of the file PROJECT. kubebuilder's interface can only add to them.
func (p *project) editEntries(edit func([]resource.Resource) []resource.Resource) error {
	entries, ok := p.config.(*configv3.Cfg)
	if !ok {
		return fmt.Errorf("the file PROJECT has version %s: this command needs version %s", p.config.GetVersion(), configv3.Version)
	}
	entries.Resources = edit(entries.Resources)
	return p.saveConfig()
}

func (p *project) saveConfig() error {
	text, err := p.config.MarshalYAML()
	if err != nil {
		return err
	}
	return p.write(yaml.DefaultPath, append([]byte("# wherry add and kubebuilder keep this file.\n"), text...))
}

func (p *project) has(name string) bool {
	_, err := p.files.Stat(name)
	return err == nil && !p.removed[name]
}

func (p *project) write(name string, text []byte) error {
	if err := p.changed.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	delete(p.removed, name)
	return p.changed.WriteFile(name, text, 0o644)
}

// rewrite changes the text of a file. A file that stays the same is not written.
func (p *project) rewrite(name string, edit func(string) string) error {
	text, err := p.files.ReadFile(name)
	if err != nil {
		return err
	}
	if edited := edit(string(text)); edited != string(text) {
		return p.write(name, []byte(edited))
	}
	return nil
}

// remove removes a file, if there is one.
func (p *project) remove(name string) {
	_ = p.changed.Remove(name) // fails if it was not written to
	if p.has(name) {
		p.removed[name] = true
	}
}

// create writes a file that must be new.
func (p *project) create(name string, text []byte) error {
	if p.has(name) {
		return fmt.Errorf("%s exists already: move it away first", name)
	}
	if filepath.Ext(name) == ".go" {
		if err := p.checkDeclarations(name, text); err != nil {
			return err
		}
	}
	return p.write(name, text)
}
