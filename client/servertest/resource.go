// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest

import (
	"net/http"
	"slices"
	"strings"

	discoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Resource is a kind that the server serves. Resources with the same name in different groups or versions share
// their objects.
type Resource struct {
	Name          string // plural name, such as "configmaps"
	Kind          schema.GroupVersionKind
	ClusterScoped bool
}

// Resources returns the default resources: some of Kubernetes, and the custom resource "widgets" of
// example.com/v1.
func Resources() []Resource {
	kind := func(group, kind string) schema.GroupVersionKind {
		return schema.GroupVersionKind{Group: group, Version: "v1", Kind: kind}
	}
	return []Resource{
		{"pods", kind("", "Pod"), false},
		{"configmaps", kind("", "ConfigMap"), false},
		{"events", kind("", "Event"), false},
		{"events", kind("events.k8s.io", "Event"), false},
		{"namespaces", kind("", "Namespace"), true},
		{"nodes", kind("", "Node"), true},
		{"deployments", kind("apps", "Deployment"), false},
		{"leases", kind("coordination.k8s.io", "Lease"), false},
		{"clusterroles", kind("rbac.authorization.k8s.io", "ClusterRole"), true},
		{"widgets", kind("example.com", "Widget"), false},
	}
}

// Install adds a resource, like installing a CustomResourceDefinition.
func (s *Server) Install(r Resource) { s.change(func() { s.resources = append(s.resources, r) }) }

// Uninstall removes a resource and its objects and ends its watches, like deleting a CustomResourceDefinition.
func (s *Server) Uninstall(name string) {
	s.change(func() {
		for key := range s.objects[name] {
			s.drop(name, key)
		}
		s.resources = slices.DeleteFunc(s.resources, func(r Resource) bool { return r.Name == name })
		s.cuts[name]++
	})
}

// find returns the kind of a request. The caller must hold the lock.
func (s *Server) find(r *Request) (schema.GroupVersionKind, error) {
	for _, known := range s.resources {
		if known.Name == r.Resource && known.Kind.Group == r.Group && known.Kind.Version == r.Version {
			return known.Kind, nil
		}
	}
	return schema.GroupVersionKind{}, errNoSuchPath
}

var errNoSuchPath = Failure(http.StatusNotFound, metav1.StatusReasonNotFound, "the server could not find the requested resource")

// discover returns an aggregated discovery document, or that of one version. The caller must hold the lock.
func (s *Server) discover(r *Request) (*http.Response, error) {
	if r.Path != "/api" && r.Path != "/apis" {
		return s.discoverVersion(r.Path)
	}
	list := discoveryv2.APIGroupDiscoveryList{TypeMeta: metav1.TypeMeta{APIVersion: "apidiscovery.k8s.io/v2", Kind: "APIGroupDiscoveryList"}}
	for _, known := range s.resources {
		if (known.Kind.Group == "") != (r.Path == "/api") {
			continue
		}
		i := slices.IndexFunc(list.Items, func(g discoveryv2.APIGroupDiscovery) bool { return g.Name == known.Kind.Group })
		if i < 0 {
			i = len(list.Items)
			list.Items = append(list.Items, discoveryv2.APIGroupDiscovery{ObjectMeta: metav1.ObjectMeta{Name: known.Kind.Group}})
		}
		addResource(&list.Items[i], known)
	}
	res := Reply(http.StatusOK, list)
	res.Header.Set("Content-Type", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList")
	return res, nil
}

// discoverVersion returns the resources under a path such as /apis/apps/v1. The caller must hold the lock.
func (s *Server) discoverVersion(path string) (*http.Response, error) {
	list := metav1.APIResourceList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "APIResourceList"}}
	for _, r := range s.resources {
		root, version := "/apis/", r.Kind.GroupVersion().String()
		if r.Kind.Group == "" {
			root = "/api/"
		}
		if path == root+version {
			list.GroupVersion = version
			list.APIResources = append(list.APIResources, metav1.APIResource{
				Name: r.Name, SingularName: strings.ToLower(r.Kind.Kind), Kind: r.Kind.Kind, Namespaced: !r.ClusterScoped,
			})
		}
	}
	if len(list.APIResources) == 0 {
		return nil, errNoSuchPath
	}
	return Reply(http.StatusOK, list), nil
}

func addResource(group *discoveryv2.APIGroupDiscovery, r Resource) {
	i := slices.IndexFunc(group.Versions, func(v discoveryv2.APIVersionDiscovery) bool { return v.Version == r.Kind.Version })
	if i < 0 {
		i = len(group.Versions)
		group.Versions = append(group.Versions, discoveryv2.APIVersionDiscovery{Version: r.Kind.Version, Freshness: discoveryv2.DiscoveryFreshnessCurrent})
	}
	scope := discoveryv2.ScopeNamespace
	if r.ClusterScoped {
		scope = discoveryv2.ScopeCluster
	}
	group.Versions[i].Resources = append(group.Versions[i].Resources, discoveryv2.APIResourceDiscovery{
		Resource: r.Name, SingularResource: strings.ToLower(r.Kind.Kind), Scope: scope,
		ResponseKind: &metav1.GroupVersionKind{Group: r.Kind.Group, Version: r.Kind.Version, Kind: r.Kind.Kind},
	})
}
