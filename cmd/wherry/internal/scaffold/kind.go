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
	Group         string // needed only for the project's first kind
	Version       string // empty for that of the first kind
	Plural        string // empty for the regular one
	ClusterScoped bool
	// Own says that the user knows if Kubernetes has a kind of this name.
	Own bool
}

// Apply implements change.Verb.
func (a AddKind) Apply(_ context.Context, p *project.Project) (result change.Result, err error) {
	r, err := a.entry(p.Config)
	if err != nil {
		return result, err
	}
	err = p.CheckModule()
	if err != nil {
		return result, err
	}
	if len(p.Config.Own()) == 0 {
		err = p.Config.SetDomain(r.Domain)
		if err != nil {
			return result, err
		}
	}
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
func (a AddKind) entry(config *project.Config) (resource.Resource, error) {
	gvk, wrongGroup := a.groupVersion(config.Own())
	gvk.Kind, gvk.Version = a.Kind, cmp.Or(a.Version, gvk.Version)
	err := cmp.Or(project.CheckKind(a.Kind), wrongGroup, project.CheckPlural(a.Plural), project.CheckVersion(gvk.Version))
	if err != nil {
		return resource.Resource{}, err
	}
	r := newResource(gvk, a.Plural, !a.ClusterScoped)
	for _, other := range config.Own() {
		// The API server does not serve a kind whose singular or plural is either name of another.
		taken := []string{strings.ToLower(other.Kind), other.Plural}
		if slices.Contains(taken, strings.ToLower(a.Kind)) || slices.Contains(taken, r.Plural) {
			return r, fmt.Errorf("the project has the kind %s (%s) already: choose another name, or run wherry add version",
				other.Kind, other.Plural)
		}
	}
	return r, nil
}

// groupVersion returns the group and the version of the project's first kind, which this one may be.
func (a AddKind) groupVersion(own []resource.Resource) (resource.GVK, error) {
	switch {
	case len(own) == 0 && a.Group == "":
		return resource.GVK{}, errors.New("the project has no API group yet: name it with --group, such as --group storage.example.com")
	case len(own) == 0:
		group, domain, _ := strings.Cut(a.Group, ".")
		return resource.GVK{Group: group, Domain: domain, Version: FirstVersion}, project.CheckGroup(a.Group)
	case a.Group != "" && a.Group != own[0].QualifiedGroup():
		return resource.GVK{}, fmt.Errorf("the project's kinds are all in %s: leave --group out", own[0].QualifiedGroup())
	}
	return own[0].GVK, nil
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
