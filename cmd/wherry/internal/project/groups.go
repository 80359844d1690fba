// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// kubebuilder has two directory layouts:
//
//	flat         api/v1       internal/controller
//	multi-group  api/auth/v1  internal/controller/auth
//
// A project can mix them, because no tool moves the first group when a second one is added.

// GroupKind returns a qualified name, such as User.auth.example.com, that the methods of Config and
// Project accept as a kind. If group is empty, the name matches that kind in any group.
func GroupKind(kind, group string) string {
	if group == "" {
		return kind
	}
	return kind + "." + group
}

// Groups returns the API groups that the project defines, in their order in the PROJECT file.
func (c *Config) Groups() []string { return groupsOf(c.Own()) }

func groupsOf(entries []resource.Resource) (groups []string) {
	for _, r := range entries {
		if !slices.Contains(groups, r.QualifiedGroup()) {
			groups = append(groups, r.QualifiedGroup())
		}
	}
	return groups
}

// InGroup returns the entries of the kinds that the project defines in an API group.
func (c *Config) InGroup(group string) []resource.Resource {
	return slices.DeleteFunc(c.Own(), func(r resource.Resource) bool { return r.QualifiedGroup() != group })
}

func (c *Config) isAmbiguous(kind string) bool { return len(groupsOf(c.Versions(kind))) > 1 }

// GroupFlag returns the suffix that a suggested command needs to identify r's kind: " --group
// GROUP" if another group has a kind of the same name, and "" otherwise.
func (c *Config) GroupFlag(r resource.Resource) string {
	if !c.isAmbiguous(r.Kind) {
		return ""
	}
	return " --group " + r.QualifiedGroup()
}

// AddGroup prepares the PROJECT file for the first kind of a new API group. It returns a GVK with
// the Group and Domain for that kind's entry.
//
// The first group determines the project's domain, and any later group enables multigroup.
func (c *Config) AddGroup(name string) (resource.GVK, error) {
	isFirst := len(c.Own()) == 0
	if isFirst && !c.data.MultiGroup {
		group, domain, _ := strings.Cut(name, ".")
		return resource.GVK{Group: group, Domain: domain}, c.SetDomain(domain)
	}

	gvk, err := c.splitGroup(name)
	if err != nil {
		return gvk, err
	}
	if isFirst {
		return gvk, c.SetDomain(gvk.Domain)
	}

	c.data.MultiGroup = true
	return gvk, c.editText(func(file *yamlsource.File) error { return file.SetTrue("multigroup") })
}

// splitGroup splits the name of an API group into the two parts that the PROJECT file stores:
// Group, which also names the group's directories, and Domain. Like kubebuilder, it splits off the
// project's domain if the name ends in it, and otherwise splits at the first dot.
//
// If the resulting directory name is taken or reserved, Group grows by one DNS label at a time. For
// example, auth.acme.io goes into the directory auth.acme if the project already has
// auth.example.com.
func (c *Config) splitGroup(name string) (resource.GVK, error) {
	labels, minLabels := strings.Split(name, "."), 1
	if group, inDomain := strings.CutSuffix(name, "."+c.data.Domain); inDomain {
		minLabels += strings.Count(group, ".")
	}

	for n := minLabels; n <= len(labels); n++ {
		r := resource.Resource{GVK: resource.GVK{Group: strings.Join(labels[:n], "."), Domain: strings.Join(labels[n:], ".")}}
		isTaken := slices.ContainsFunc(c.Own(), func(other resource.Resource) bool { return other.PackageName() == r.PackageName() })
		if !isTaken && canNameFolder(r.Group) {
			return r.GVK, nil
		}
	}
	return resource.GVK{}, fmt.Errorf("the group %s would share its directories with another group: choose another name", name)
}

// canNameFolder reports whether name is usable for a group's directory. It must neither be special
// to the go command nor look like an API version.
func canNameFolder(name string) bool {
	return !slices.Contains([]string{"internal", "testdata", "vendor"}, name) && !validVersion.MatchString(name)
}

// findLayouts determines which of the project's kinds use the multi-group layout, and records this
// in p.Config.grouped. It inspects the Go files rather than the paths in PROJECT, because a user
// who moves a group may forget to update those paths.
func (p *Project) findLayouts() error {
	p.Config.grouped = map[resource.GVK]bool{}
	if !p.Config.data.MultiGroup && len(p.Config.Groups()) < 2 {
		return nil
	}

	for _, r := range p.Config.Own() {
		groupedTypesFile, err := p.declaring(Values{GroupFolder: r.Group, Version: r.Version, Kind: r.Kind})
		if err != nil {
			return err
		}

		flatFiles, err := p.GoFolder(path.Join("api", r.Version))
		if err != nil {
			return err
		}
		marker := regexp.MustCompile(`\+groupName="?` + regexp.QuoteMeta(r.QualifiedGroup()) + `["\s]`)
		hasFlatPackage := slices.ContainsFunc(flatFiles, func(file *gosource.File) bool { return marker.Match(file.Bytes()) })

		// An entry is flat only if its type is not in api/GROUP/VERSION and its group owns api/VERSION.
		p.Config.grouped[r.GVK] = groupedTypesFile != nil || !hasFlatPackage
	}
	return nil
}

// isGrouped reports whether r uses the multi-group layout.
func (c *Config) isGrouped(r resource.Resource) bool {
	if c.data.HasResource(r.GVK) {
		return c.grouped[r.GVK]
	}

	// A new entry copies the layout of another entry in its group: one with the same version if
	// possible, or else the first.
	others := c.InGroup(r.QualifiedGroup())
	if len(others) == 0 {
		return c.data.MultiGroup
	}
	sameVersion := slices.IndexFunc(others, func(other resource.Resource) bool { return other.Version == r.Version })
	return c.grouped[others[max(0, sameVersion)].GVK]
}

// isFirstGroup reports whether r is in the project's original group: the one that uses the flat
// layout or, if the user has moved it, the group of the first entry.
func (c *Config) isFirstGroup(r resource.Resource) bool {
	own := c.Own()
	flatIndex := slices.IndexFunc(own, func(other resource.Resource) bool { return !c.isGrouped(other) })
	return len(own) == 0 || own[max(0, flatIndex)].QualifiedGroup() == r.QualifiedGroup()
}

// controllerPackageName returns the package name for a kind's controller. It follows any existing
// files in the directory, because files that the user moved there may still be in package
// controller.
func (p *Project) controllerPackageName(v Values) string {
	// An unreadable file is reported later, when the controller is written.
	files, _ := p.GoFolder(v.ControllerFolder())
	if len(files) > 0 {
		return strings.TrimSuffix(files[0].Package(), "_test")
	}

	if name := v.groupIdentifier(); token.IsIdentifier(name) && name != "main" {
		return name
	}
	return "controller"
}
