// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/afero"
	"sigs.k8s.io/kubebuilder/v4/pkg/config"
	"sigs.k8s.io/kubebuilder/v4/pkg/config/store/yaml"
	"sigs.k8s.io/kubebuilder/v4/pkg/machinery"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// project is a folder with changes that are not written yet.
type project struct {
	dir     string
	files   afero.Afero // the folder as it will be
	changed afero.Afero // the files that were written to, in memory
	config  config.Config
	// resources are the project's own kinds before the change, once for each version.
	resources []resource.Resource
	// withoutKeep is set if new code must not import package keep.
	withoutKeep bool
	// advice is printed after a change.
	advice string
}

func newProject(dir string) *project {
	changed := afero.NewMemMapFs()
	files := afero.NewCopyOnWriteFs(afero.NewBasePathFs(afero.NewOsFs(), dir), changed)
	return &project{dir: dir, files: afero.Afero{Fs: files}, changed: afero.Afero{Fs: changed}}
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
		return nil, errors.New("wherry add needs a project with exactly one API group: use kubebuilder create here")
	}
	if helpers, _ := p.files.ReadFile("test/e2e/e2e_test.go"); !strings.Contains(string(helpers), "operatortest") {
		return nil, errors.New("wherry add needs the layout that wherry new writes, with its test/e2e/e2e_test.go: use kubebuilder create here")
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

func (p *project) saveConfig() error {
	text, err := p.config.MarshalYAML()
	if err != nil {
		return err
	}
	return p.write(yaml.DefaultPath, append([]byte("# wherry add and kubebuilder keep this file.\n"), text...))
}

func (p *project) has(name string) bool {
	_, err := p.files.Stat(name)
	return err == nil
}

func (p *project) write(name string, text []byte) error {
	if err := p.changed.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return p.changed.WriteFile(name, text, 0o644)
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
