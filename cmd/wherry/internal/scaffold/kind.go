// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// AddKind adds a kind with its controller.
type AddKind struct {
	Kind          string
	Group         string // empty for the project's first group; the project gets it if it is new
	Version       string // empty for that of the group's first kind
	Plural        string // empty for the regular one
	ClusterScoped bool
	// Own says that the user knows if Kubernetes has a kind of this name.
	Own bool
}

// Apply implements change.Verb.
func (a AddKind) Apply(_ context.Context, p *project.Project) (result change.Result, err error) {
	r, err := a.entry(p)
	if err != nil {
		return result, err
	}
	err = p.CheckModule()
	if err != nil {
		return result, err
	}
	result.Advice = append(result.Advice, a.onGroup(p.Config, r))
	v, controller := p.Values(r), "controller"
	if p.WithoutKeep {
		controller = "controller_plain"
		result.Advice = append(result.Advice,
			"The controller does without package keep, which this project cannot import. To upgrade its Wherry, run wherry upgrade.")
	}
	if _, isBuiltin := builtin(a.Kind); isBuiltin && !a.Own {
		result.Advice = append(result.Advice, fmt.Sprintf("This %s is a new kind of your own. "+
			"To reconcile the %[1]s of Kubernetes instead, take these changes back, and run wherry add controller %[1]s.", a.Kind))
	}
	if a.ClusterScoped {
		result.Advice = append(result.Advice, tooWideForRoles(p, a.Kind))
	}
	err = AddPackage(p, v)
	if err != nil {
		return result, err
	}
	templates := []string{"kind", controller, "controller_test"}
	if importsFault(p) {
		templates = append(templates, "faults_test")
	} else {
		result.Advice = append(result.Advice, "The kind has no TestFaults, because no test in test/e2e imports package test/fault yet. "+
			"Wherry's docs/faults.md shows how to write one. Run go mod tidy afterwards.")
	}
	err = project.Render(p, v, templates...)
	if err != nil {
		return result, err
	}
	return result, p.Config.Record(r)
}

// importsFault reports whether the project's tests import package test/fault. If not, a new test with it may not compile: go.mod and
// the vendor directory can lack what the package needs, and the oldest Wherry has no such package.
func importsFault(p *project.Project) bool {
	files, _ := p.GoFolder("test/e2e") // a file that cannot be read is reported when the new test is written
	return slices.ContainsFunc(files, func(file *gosource.File) bool {
		return bytes.Contains(file.Bytes(), []byte(`"`+origin.Root+`/test/fault"`))
	})
}

// entry returns what the file PROJECT is to say of the kind.
func (a AddKind) entry(p *project.Project) (resource.Resource, error) {
	gvk, wrongGroup := a.groupVersion(p.Config)
	gvk.Kind, gvk.Version = a.Kind, cmp.Or(a.Version, gvk.Version)
	err := cmp.Or(project.CheckKind(a.Kind), wrongGroup, project.CheckPlural(a.Plural), project.CheckVersion(gvk.Version))
	if err != nil {
		return resource.Resource{}, err
	}
	r := newResource(gvk, a.Plural, !a.ClusterScoped)
	for _, other := range p.Config.InGroup(r.QualifiedGroup()) {
		// The API server does not serve a kind whose singular or plural is either name of another.
		taken := []string{strings.ToLower(other.Kind), other.Plural}
		if slices.Contains(taken, strings.ToLower(a.Kind)) || slices.Contains(taken, r.Plural) {
			if err := checkDeclared(p, other); err != nil {
				return r, err
			}
			return r, fmt.Errorf("the project has the kind %s (%s) already in %s: choose another name or --group, or run wherry add version",
				other.Kind, other.Plural, other.QualifiedGroup())
		}
	}
	return r, nil
}

// groupVersion returns the kind's group, with the version of that group's first kind. It adds a group that the project lacks.
func (a AddKind) groupVersion(config *project.Config) (resource.GVK, error) {
	others := config.Own()
	if a.Group != "" {
		others = config.InGroup(a.Group)
	}
	switch {
	case len(others) > 0:
		return others[0].GVK, nil
	case a.Group == "":
		return resource.GVK{}, errors.New("the project has no API group yet: name it with --group, such as --group storage.example.com")
	}
	err := project.CheckGroup(a.Group)
	if err != nil {
		return resource.GVK{}, err
	}
	gvk, err := config.AddGroup(a.Group)
	gvk.Version = FirstVersion
	return gvk, err
}

// onGroup returns the advice for a user who may have misspelled or forgotten --group, or "".
func (a AddKind) onGroup(config *project.Config, r resource.Resource) string {
	switch groups := config.Groups(); {
	case len(groups) > 0 && !slices.Contains(groups, r.QualifiedGroup()):
		return fmt.Sprintf("%s is a new API group of this project, beside %s.", r.QualifiedGroup(), strings.Join(groups, ", "))
	case len(groups) > 1 && a.Group == "":
		return fmt.Sprintf("%s is in the project's first API group, %s, because --group names no other.", r.Kind, r.QualifiedGroup())
	}
	return ""
}

// newResource returns the entry in PROJECT of a kind with a controller.
func newResource(gvk resource.GVK, plural string, namespaced bool) resource.Resource {
	return resource.Resource{
		GVK: gvk, Plural: cmp.Or(plural, resource.RegularPlural(gvk.Kind)),
		API:         &resource.API{CRDVersion: "v1", Namespaced: namespaced},
		Controllers: &resource.Controllers{{Name: strings.ToLower(gvk.Kind)}},
	}
}

// AddPackage adds the package of an API version, if it is missing.
func AddPackage(p *project.Project, v project.Values) error {
	files, err := p.GoFolder(v.APIFolder())
	if err != nil {
		return err
	}
	for _, file := range files {
		if slices.Contains(file.Declarations(), "AddToScheme") {
			return nil
		}
	}
	return project.Render(p, v, "package")
}
