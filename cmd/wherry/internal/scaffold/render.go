// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"embed"
	"fmt"
	"go/format"
	"go/token"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	"golang.org/x/tools/txtar"
	"sigs.k8s.io/kubebuilder/v4/pkg/machinery"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
	"sigs.k8s.io/yaml"
)

//go:embed templates
var templates embed.FS

// values are what templates can use.
type values struct {
	Module, Project     string // github.com/you/backup, backup
	Group, DashedGroup  string // storage.example.com, storage-example-com
	Version, Alias      string // v1, storagev1
	Kind, Lower, Plural string // Backup, backup, backups
	Sample              string // storage_v1_backup.yaml
	Namespaced          bool
	Example             bool   // the first kind, which serves a page
	Hub                 string // the version that this one is converted to
	PinCommand          string // for a project made from a checkout
	CanCheckConversion  bool   // the project's Wherry has Operator.CheckConversion, which is as new as package keep

	foreignValues
	namespacesValues
}

func (p *project) values(r resource.Resource) values {
	alias := r.ImportAlias() // kubebuilder's, so that neither tool imports a package twice
	if !token.IsIdentifier(alias) || slices.Contains([]string{"admissionregistration", "apps", "batch", "core", "webhook"}, r.PackageName()) {
		alias = "api" + r.Version
	}
	lower := strings.ToLower(r.Kind)
	return values{
		Module: p.config.GetRepository(), Project: p.config.GetProjectName(),
		Group: r.QualifiedGroup(), DashedGroup: strings.ReplaceAll(r.QualifiedGroup(), ".", "-"),
		Version: r.Version, Alias: alias,
		Kind: r.Kind, Lower: lower, Plural: r.Plural,
		Sample:     r.Group + "_" + r.Version + "_" + lower + ".yaml",
		Namespaced: r.API.Namespaced,

		CanCheckConversion: !p.withoutKeep,
	}
}

// KindInYAML returns the kind as a YAML value. Without quotes, a kind such as No or Null would not be read as text.
func (v values) KindInYAML() (string, error) {
	text, err := yaml.Marshal(v.Kind)
	return strings.TrimSpace(string(text)), err
}

// execute returns the entries of templates.
func execute(v values, names ...string) (entries []txtar.File, err error) {
	for _, name := range names {
		t, err := template.ParseFS(templates, "templates/"+name+".txtar")
		if err != nil {
			return nil, err
		}
		var text bytes.Buffer
		if err := t.Execute(&text, v); err != nil {
			return nil, err
		}
		entries = append(entries, txtar.Parse(text.Bytes()).Files...)
	}
	return entries, nil
}

// render applies templates to the project.
func (p *project) render(v values, names ...string) error {
	entries, err := execute(v, names...)
	if err != nil {
		return err
	}
	// A file gets all its insertions at once, because an import without its use would be removed.
	insertions := map[string]machinery.CodeFragmentsMap{}
	for _, entry := range entries {
		name, at, inserted := strings.Cut(entry.Name, " @")
		if !inserted {
			if err := p.createWithHeader(name, entry.Data); err != nil {
				return err
			}
			continue
		}
		if insertions[name] == nil {
			insertions[name] = machinery.CodeFragmentsMap{}
		}
		marker := machinery.NewMarkerFor(name, at)
		insertions[name][marker] = append(insertions[name][marker], string(entry.Data))
	}
	for _, name := range slices.Sorted(maps.Keys(insertions)) {
		if err := p.insert(name, insertions[name]); err != nil {
			return err
		}
	}
	return nil
}

// createWithHeader creates a file. Go files are formatted, and get the project's licence header.
func (p *project) createWithHeader(name string, text []byte) error {
	if path.Ext(name) != ".go" {
		return p.create(name, text)
	}
	header, _ := p.files.ReadFile("hack/boilerplate.go.txt") // a project need not have one
	header = bytes.ReplaceAll(header, []byte(" YEAR"), []byte(" "+strconv.Itoa(time.Now().Year())))
	text, err := format.Source(slices.Concat(header, []byte("\n\n"), text))
	if err != nil {
		return fmt.Errorf("%s with the header in hack/boilerplate.go.txt: %w", name, err)
	}
	return p.create(name, text)
}

func (p *project) insert(name string, fragments machinery.CodeFragmentsMap) error {
	text, err := p.files.ReadFile(name)
	if err != nil {
		return err
	}
	for marker := range fragments { // the library passes over a missing marker in silence
		if !slices.ContainsFunc(strings.Split(string(text), "\n"), marker.EqualsLine) {
			return fmt.Errorf("%s lacks the line %q, before which code is inserted: put it back", name, marker.String())
		}
	}
	in := &insertion{fragments: fragments}
	in.Path = name
	return machinery.NewScaffold(machinery.Filesystem{FS: p.files}).Execute(in)
}

// insertion is a machinery.Inserter.
type insertion struct {
	machinery.InserterMixin
	fragments machinery.CodeFragmentsMap
}

func (i *insertion) GetMarkers() []machinery.Marker { return slices.Collect(maps.Keys(i.fragments)) }

func (i *insertion) GetCodeFragments() machinery.CodeFragmentsMap { return i.fragments }
