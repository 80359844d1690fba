// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	discoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
)

// This file has the discovery endpoints of the in-memory server. Each API group has only the
// version v1, and each resource is namespaced and supports allVerbs.

var allVerbs = []string{"create", "delete", "get", "list", "patch", "update", "watch"}

// installedAtStart returns the kinds that the server stores, and some in groups that no workload
// needs. Those show whether a library suffers when an unrelated group fails.
func installedAtStart() []schema.GroupVersionKind {
	const unrelatedGroups = 6
	all := slices.Collect(maps.Values(kinds))
	for i := range unrelatedGroups {
		group := fmt.Sprintf("unrelated%d.example", i)
		all = append(all, schema.GroupVersionKind{Group: group, Version: "v1", Kind: "Thing"})
	}
	return all
}

func plural(kind string) string { return strings.ToLower(kind) + "s" }

// discover answers a request for /api, /api/v1, /apis, /apis/GROUP or /apis/GROUP/v1.
func (s *server) discover(r *request) *http.Response {
	kindsByGroup := s.kindsBelow(r.URL.Path)
	if len(kindsByGroup) == 0 {
		return r.rawResponse(http.StatusNotFound, "text/plain", []byte("404 page not found"))
	}

	acceptsAggregated := strings.Contains(r.Header.Get("Accept"), discovery.AcceptV2)
	if r.class() == rootDiscovery && s.aggregated && acceptsAggregated {
		body := must(json.Marshal(aggregatedDocument(kindsByGroup)))
		return r.rawResponse(http.StatusOK, discovery.AcceptV2, body)
	}

	document, kind := legacyDocument(r.URL.Path, kindsByGroup)
	document.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: kind})
	return r.objectResponse(http.StatusOK, document)
}

// kindsBelow returns the installed kinds that are served at or below a path, by group.
func (s *server) kindsBelow(path string) map[string][]string {
	kindsByGroup := map[string][]string{}
	for _, gvk := range s.installed {
		groupPath := "/apis/" + gvk.Group + "/v1/"
		if gvk.Group == "" {
			groupPath = "/api/v1/"
		}
		if strings.HasPrefix(groupPath, path+"/") {
			kindsByGroup[gvk.Group] = append(kindsByGroup[gvk.Group], gvk.Kind)
		}
	}
	return kindsByGroup
}

// legacyDocument returns the unaggregated discovery document for a path, and the document's kind.
func legacyDocument(path string, kindsByGroup map[string][]string) (runtime.Object, string) {
	groups := slices.Sorted(maps.Keys(kindsByGroup))
	switch {
	case path == "/api":
		return &metav1.APIVersions{Versions: []string{"v1"}}, "APIVersions"
	case path == "/apis":
		list := &metav1.APIGroupList{}
		for _, group := range groups {
			list.Groups = append(list.Groups, *legacyGroup(group))
		}
		return list, "APIGroupList"
	case strings.HasSuffix(path, "/v1"): // such a path has only one group
		return legacyResources(groups[0], kindsByGroup[groups[0]]), "APIResourceList"
	default:
		return legacyGroup(groups[0]), "APIGroup"
	}
}

func legacyGroup(group string) *metav1.APIGroup {
	v1 := metav1.GroupVersionForDiscovery{GroupVersion: group + "/v1", Version: "v1"}
	return &metav1.APIGroup{
		Name:             group,
		Versions:         []metav1.GroupVersionForDiscovery{v1},
		PreferredVersion: v1,
	}
}

func legacyResources(group string, kinds []string) *metav1.APIResourceList {
	groupVersion := schema.GroupVersion{Group: group, Version: "v1"}
	list := &metav1.APIResourceList{GroupVersion: groupVersion.String()}
	for _, kind := range kinds {
		list.APIResources = append(list.APIResources, metav1.APIResource{
			Name:         plural(kind),
			SingularName: strings.ToLower(kind),
			Kind:         kind,
			Namespaced:   true,
			Verbs:        allVerbs,
		})
	}
	return list
}

// aggregatedDocument returns all groups with their resources in one document.
func aggregatedDocument(kindsByGroup map[string][]string) discoveryv2.APIGroupDiscoveryList {
	list := discoveryv2.APIGroupDiscoveryList{
		TypeMeta: metav1.TypeMeta{APIVersion: "apidiscovery.k8s.io/v2", Kind: "APIGroupDiscoveryList"},
	}
	for _, group := range slices.Sorted(maps.Keys(kindsByGroup)) {
		list.Items = append(list.Items, aggregatedGroup(group, kindsByGroup[group]))
	}
	return list
}

func aggregatedGroup(group string, kinds []string) discoveryv2.APIGroupDiscovery {
	v1 := discoveryv2.APIVersionDiscovery{Version: "v1", Freshness: discoveryv2.DiscoveryFreshnessCurrent}
	for _, kind := range kinds {
		v1.Resources = append(v1.Resources, discoveryv2.APIResourceDiscovery{
			Resource:         plural(kind),
			SingularResource: strings.ToLower(kind),
			Scope:            discoveryv2.ScopeNamespace,
			Verbs:            allVerbs,
			ResponseKind:     &metav1.GroupVersionKind{Group: group, Version: "v1", Kind: kind},
		})
	}
	return discoveryv2.APIGroupDiscovery{
		ObjectMeta: metav1.ObjectMeta{Name: group},
		Versions:   []discoveryv2.APIVersionDiscovery{v1},
	}
}
