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

var verbs = []string{"create", "delete", "get", "list", "patch", "update", "watch"}

func installedAtStart() []schema.GroupVersionKind {
	all := slices.Collect(maps.Values(kinds))
	for i := range 6 {
		all = append(all, schema.GroupVersionKind{Group: fmt.Sprintf("unrelated%d.example", i), Version: "v1", Kind: "Thing"})
	}
	return all
}

func plural(kind string) string { return strings.ToLower(kind) + "s" }

// discover answers a request for discovery. Each group has the one version v1.
func (s *server) discover(r *request) *http.Response {
	path := r.URL.Path
	groups := map[string][]string{} // the kinds at or below the path
	for _, k := range s.installed {
		home := "/apis/" + k.Group + "/v1/"
		if k.Group == "" {
			home = "/api/v1/"
		}
		if strings.HasPrefix(home, path+"/") {
			groups[k.Group] = append(groups[k.Group], k.Kind)
		}
	}
	names := slices.Sorted(maps.Keys(groups))
	var document runtime.Object
	var kind string
	switch {
	case len(names) == 0:
		return r.respond(http.StatusNotFound, "text/plain", []byte("404 page not found"))
	case r.class() == rootDiscovery && s.aggregated && strings.Contains(r.Header.Get("Accept"), discovery.AcceptV2):
		list := discoveryv2.APIGroupDiscoveryList{TypeMeta: metav1.TypeMeta{APIVersion: "apidiscovery.k8s.io/v2", Kind: "APIGroupDiscoveryList"}}
		for _, name := range names {
			list.Items = append(list.Items, aggregatedGroup(name, groups[name]))
		}
		return r.respond(http.StatusOK, discovery.AcceptV2, must(json.Marshal(list)))
	case path == "/api":
		document, kind = &metav1.APIVersions{Versions: []string{"v1"}}, "APIVersions"
	case path == "/apis":
		list := &metav1.APIGroupList{}
		for _, name := range names {
			list.Groups = append(list.Groups, plainGroup(name))
		}
		document, kind = list, "APIGroupList"
	case strings.HasSuffix(path, "/v1"):
		list := &metav1.APIResourceList{GroupVersion: schema.GroupVersion{Group: names[0], Version: "v1"}.String()}
		for _, k := range groups[names[0]] {
			list.APIResources = append(list.APIResources, metav1.APIResource{Name: plural(k), SingularName: strings.ToLower(k), Kind: k, Namespaced: true, Verbs: verbs})
		}
		document, kind = list, "APIResourceList"
	default:
		document, kind = new(plainGroup(names[0])), "APIGroup"
	}
	document.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: kind})
	return r.answer(http.StatusOK, document)
}

func plainGroup(name string) metav1.APIGroup {
	v1 := metav1.GroupVersionForDiscovery{GroupVersion: name + "/v1", Version: "v1"}
	return metav1.APIGroup{Name: name, Versions: []metav1.GroupVersionForDiscovery{v1}, PreferredVersion: v1}
}

func aggregatedGroup(name string, kinds []string) discoveryv2.APIGroupDiscovery {
	v1 := discoveryv2.APIVersionDiscovery{Version: "v1", Freshness: discoveryv2.DiscoveryFreshnessCurrent}
	for _, k := range kinds {
		v1.Resources = append(v1.Resources, discoveryv2.APIResourceDiscovery{
			Resource: plural(k), SingularResource: strings.ToLower(k), Scope: discoveryv2.ScopeNamespace, Verbs: verbs,
			ResponseKind: &metav1.GroupVersionKind{Group: name, Version: "v1", Kind: k},
		})
	}
	return discoveryv2.APIGroupDiscovery{ObjectMeta: metav1.ObjectMeta{Name: name}, Versions: []discoveryv2.APIVersionDiscovery{v1}}
}
