// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// Namesakes are kinds of the same name in different API groups. Files, Go types, tests and
// controllers are named after the kind, so only one namesake can use the unqualified names. The
// others get a subdirectory and a name prefix (Values.Qualifier) derived from their group.
//
// A foreign kind is one that the project does not define.

// Named returns the entries with the given kind, in any group. It ignores case, because file names
// use the lowercased kind.
func (c *Config) Named(kind string) []resource.Resource {
	return slices.DeleteFunc(c.Entries(), func(r resource.Resource) bool { return !strings.EqualFold(r.Kind, kind) })
}

// PlaceForeign returns v with the location of the code for the foreign kind r filled in. If the
// project has a namesake, the code goes into directories named after r's group.
func (p *Project) PlaceForeign(v Values, r resource.Resource) Values {
	namesakes := slices.DeleteFunc(p.Config.Named(r.Kind), func(other resource.Resource) bool {
		return other.QualifiedGroup() == r.QualifiedGroup()
	})
	if len(namesakes) == 0 {
		v.ControllerPackageName = "controller"
		return v
	}

	// Pick the shortest prefix of the group that no namesake could be using: auth, then auth.acme, and
	// so on.
	labels := strings.Split(r.QualifiedGroup(), ".")
	for n := range labels {
		folder := strings.Join(labels[:n+1], ".")
		if canNameFolder(folder) && !slices.ContainsFunc(namesakes, func(other resource.Resource) bool { return p.mayUse(other, folder) }) {
			return p.inFolder(v, folder)
		}
	}
	return p.inFolder(v, r.QualifiedGroup()+".other")
}

// mayUse reports whether r's code may already be in the subdirectory folder, or may use the name
// prefix derived from it. If so, another kind with the same name must go elsewhere.
func (p *Project) mayUse(r resource.Resource, folder string) bool {
	if !r.HasAPI() {
		// PlaceForeign may have chosen any prefix of a foreign kind's group.
		return strings.HasPrefix(r.QualifiedGroup()+".", folder+".")
	}
	return qualifierOf(p.Values(r).CodeFolder()) == qualifierOf(folder)
}

// followsNamesake reports whether r, one of the project's own kinds, needs qualified names because
// a foreign namesake was added before it.
func (p *Project) followsNamesake(r resource.Resource) bool {
	entries := p.Config.Named(r.Kind)
	if len(entries) == 0 || entries[0].HasAPI() || entries[0].QualifiedGroup() == r.QualifiedGroup() {
		return false
	}

	// A kind whose roles file has no prefix already uses the unqualified names, and must keep them.
	return !p.Files.Has("config/rbac/" + strings.ToLower(r.Kind) + "_roles.yaml")
}

// inFolder returns v with its controller and webhooks placed in the subdirectory folder.
func (p *Project) inFolder(v Values, folder string) Values {
	v.namesakeFolder, v.Qualifier = folder, qualifierOf(folder)
	v.ControllerPackageName = p.controllerPackageName(v)
	return v
}

// qualifierOf returns folder in the form of a Go package name, without dots and dashes.
func qualifierOf(folder string) string {
	return resource.Resource{GVK: resource.GVK{Group: folder}}.PackageName()
}
