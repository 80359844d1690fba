// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// A catalog is what the mapper knows of the server. It does not change after it is created.
type catalog struct {
	// roots are the documents that list the versions, by path, as far as they were read.
	roots map[string]root
	// versions are in the server's order of preference.
	versions []version

	// byName answers the most common lookup: the resource of a kind in one version. all answers the others.
	byName map[schema.GroupVersion]*version
	all    meta.RESTMapper
	// unread are the names of the unread versions.
	unread []schema.GroupVersion
}

// A root is the document under /api or /apis.
type root struct {
	request    int64 // the number of the request that read it
	aggregated bool  // it contains the resources too
}

// A version is a version of an API group.
type version struct {
	name schema.GroupVersion
	// kinds is nil if no resources are known.
	kinds *kinds
	// request is the number of the last request that reported on the resources.
	request int64
	// unread is set if a lookup must ask the server first. kinds then serves only if that fails.
	unread bool
	// unlisted is set if only its own document has told of the version, and no root.
	unlisted bool
	// stale is set if the server could not reach the extension API server of the version.
	stale bool
}

// kinds maps the kinds of one version to their resources.
type kinds struct {
	byName map[string]meta.RESTMapping
	mapper *meta.DefaultRESTMapper
}

func newKinds(gv schema.GroupVersion, resources []resource) *kinds {
	k := &kinds{byName: map[string]meta.RESTMapping{}, mapper: meta.NewDefaultRESTMapper([]schema.GroupVersion{gv})}
	for _, r := range resources {
		scope := meta.RESTScopeRoot
		if r.namespaced {
			scope = meta.RESTScopeNamespace
		}
		singular := r.singular
		if singular == "" {
			singular = strings.ToLower(r.kind)
		}
		kind := gv.WithKind(r.kind)
		// Kinds in lower case are accepted too. The real name is added last, because KindFor returns the last one.
		k.mapper.AddSpecific(gv.WithKind(strings.ToLower(r.kind)), gv.WithResource(r.name), gv.WithResource(singular), scope)
		k.mapper.AddSpecific(kind, gv.WithResource(r.name), gv.WithResource(singular), scope)
		k.mapper.Add(ListKind(kind), scope)
		k.byName[r.kind] = meta.RESTMapping{Resource: gv.WithResource(r.name), GroupVersionKind: kind, Scope: scope}
	}
	k.mapper.Add(gv.WithKind(listSuffix), meta.RESTScopeNamespace) // the kind of manifests with several objects
	return k
}

func newCatalog(roots map[string]root, versions []version) *catalog {
	c := &catalog{roots: roots, versions: versions, byName: map[schema.GroupVersion]*version{}}
	var union meta.MultiRESTMapper
	var all meta.PriorityRESTMapper
	for _, stale := range []bool{false, true} { // a version that works is preferred
		for i, v := range versions {
			if v.stale != stale {
				continue
			}
			c.byName[v.name] = &versions[i]
			if v.unread {
				c.unread = append(c.unread, v.name)
			}
			if v.kinds != nil {
				union = append(union, v.kinds.mapper)
				all.ResourcePriority = append(all.ResourcePriority, v.name.WithResource(meta.AnyResource))
				all.KindPriority = append(all.KindPriority, v.name.WithKind(meta.AnyKind))
			}
		}
	}
	all.Delegate = union
	c.all = all
	return c
}

// withRoot returns c with the versions that a root lists. A known version that it lacks becomes unread and is not
// dropped, because a server that is starting lists only some.
func (c *catalog) withRoot(path string, r root, listed []version) *catalog {
	for i := range listed {
		if r.aggregated {
			listed[i].request = r.request
		}
	}
	var others []version
	for _, old := range c.versions {
		i := slices.IndexFunc(listed, func(v version) bool { return v.name == old.name })
		newer := old.request > r.request
		switch {
		case apiPath(old.name.Group) != path:
			others = append(others, old)
		case i < 0:
			if old.kinds != nil {
				old.unread = old.unread || !newer
				listed = append(listed, old)
			}
		case newer || !r.aggregated:
			old.unlisted = false
			listed[i] = old
		case listed[i].stale && old.kinds != nil:
			listed[i].kinds = old.kinds
		}
	}
	roots := map[string]root{}
	maps.Copy(roots, c.roots)
	roots[path] = r
	if path == corePath {
		return newCatalog(roots, slices.Concat(listed, others))
	}
	return newCatalog(roots, slices.Concat(others, listed))
}

// withVersion returns c with a version from its own document, or without it if it has no kinds.
func (c *catalog) withVersion(v version) *catalog {
	i := slices.IndexFunc(c.versions, func(old version) bool { return old.name == v.name })
	switch {
	case i < 0 && v.kinds == nil, i >= 0 && c.versions[i].request > v.request:
		return c
	case i < 0: // a new version may have replaced the others, or be preferred to them
		v.unlisted = true
		return newCatalog(c.roots, append(c.marked(query{group: v.name.Group}.covers, true), v))
	case v.kinds == nil:
		return newCatalog(c.roots, slices.Concat(c.versions[:i], c.versions[i+1:]))
	default:
		v.unlisted = c.versions[i].unlisted
		return newCatalog(c.roots, slices.Concat(c.versions[:i], []version{v}, c.versions[i+1:]))
	}
}

// marked returns a copy of the versions, with unread set for the selected ones whose kinds are known.
func (c *catalog) marked(selected func(schema.GroupVersion) bool, unread bool) []version {
	versions := slices.Clone(c.versions)
	for i, v := range versions {
		if v.kinds != nil && selected(v.name) {
			versions[i].unread = unread
		}
	}
	return versions
}

func (c *catalog) hasRoot(path string) bool { return c.roots[path].request > 0 }

// mapping returns the resource of a kind in the first of the versions that has it, or in the preferred version
// if none is given.
func (c *catalog) mapping(kind schema.GroupKind, versions []string) (*meta.RESTMapping, error) {
	if len(versions) > 0 {
		if v := c.byName[schema.GroupVersion{Group: kind.Group, Version: versions[0]}]; v != nil && v.kinds != nil {
			if found, ok := v.kinds.byName[kind.Kind]; ok {
				return &found, nil
			}
		}
	}
	return c.all.RESTMapping(kind, versions...)
}
