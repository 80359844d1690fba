// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// widgetsV2 is a second version of Widgets. By default, a server has only example.com/v1.
var widgetsV2 = servertest.Resource{
	Name: "widgets",
	Kind: schema.GroupVersionKind{Group: "example.com", Version: "v2", Kind: "Widget"},
}

// serverWithExtraResources adds one resource with New and one with Install. It returns the server
// and all of its resources.
func serverWithExtraResources() (*servertest.Server, []servertest.Resource) {
	secrets := servertest.Resource{Name: "secrets", Kind: corev1.SchemeGroupVersion.WithKind("Secret")}
	server := servertest.New(widgetsV2)
	server.Install(secrets)
	return server, append(servertest.Resources(), widgetsV2, secrets)
}

// The reference is apimachinery's static mapper, which knows the real names and scopes.
func TestMapperHasEachResource(t *testing.T) {
	server, resources := serverWithExtraResources()
	scheme := runtime.NewScheme()
	for _, r := range resources {
		scheme.AddKnownTypeWithName(r.Kind, &unstructured.Unstructured{})
		reference := testrestmapper.TestOnlyStaticRESTMapper(scheme)
		want, err := reference.RESTMapping(r.Kind.GroupKind(), r.Kind.Version)
		must(err)

		got, err := server.Mapper().RESTMapping(r.Kind.GroupKind(), r.Kind.Version)

		must(err)
		expect.Equal(t, "mapping of "+r.Kind.String(), got, want)
	}
}

type discoveredResource struct {
	servertest.Resource
	Singular string
}

// countResources returns how often each resource occurs in the lists.
func countResources(lists []*metav1.APIResourceList) map[discoveredResource]int {
	counts := map[discoveredResource]int{}
	for _, list := range lists {
		for _, r := range list.APIResources {
			kind := schema.FromAPIVersionAndKind(list.GroupVersion, r.Kind)
			resource := servertest.Resource{Name: r.Name, Kind: kind, ClusterScoped: !r.Namespaced}
			counts[discoveredResource{Resource: resource, Singular: r.SingularName}]++
		}
	}
	return counts
}

// client-go finds each resource once, both in aggregated discovery and in its version's document.
func TestDiscoveryHasEachResource(t *testing.T) {
	server, resources := serverWithExtraResources()
	want := map[discoveredResource]int{}
	for _, r := range resources {
		want[discoveredResource{Resource: r, Singular: strings.ToLower(r.Kind.Kind)}] = 1
	}
	c := discovery.NewDiscoveryClientForConfigOrDie(server.Config())

	groups, aggregated, err := c.ServerGroupsAndResources()
	must(err)
	expect.Equal(t, "groups", len(groups), 6)              // the extra resources are in default groups
	expect.Equal(t, "requests", len(server.Requests()), 2) // /api and /apis
	expect.Equal(t, "aggregated resources", countResources(aggregated), want)

	var perVersion []*metav1.APIResourceList
	for _, version := range aggregated {
		list, err := c.ServerResourcesForGroupVersion(version.GroupVersion)
		must(err)
		perVersion = append(perVersion, list)
	}
	expect.Equal(t, "resources of all versions", countResources(perVersion), want)
}

// An object that is stored in v1 is returned in the version of the URL, or as bare metadata if the
// Accept header asks for that.
func TestObjectsHaveTheVersionAndFormOfTheRequest(t *testing.T) {
	const v2Path = "/apis/example.com/v2/namespaces/a/widgets/x"
	server := servertest.New(widgetsV2)
	wantV2 := server.Put(newWidget("x", "spec: 1"))
	wantV2.SetAPIVersion("example.com/v2")

	_, got := get(t, server, v2Path)
	expect.Equal(t, "response to GET", toJSON(got), toJSON(wantV2))

	dryPatch := request{method: "PATCH", path: v2Path + "?dryRun=All", contentType: mergePatch, body: "{}"}
	_, got = send(t, server, dryPatch)
	expect.Equal(t, "response to PATCH", toJSON(got), toJSON(wantV2))
	expect.Equal(t, "stored version", server.Object("widgets", "a", "x").GetAPIVersion(), "example.com/v1")

	req := newRequest(t.Context(), "GET", v2Path, nil)
	req.Header.Set("Accept", "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1")
	res, err := server.RoundTrip(req)
	must(err)
	body, err := io.ReadAll(res.Body)
	must(err)
	must(res.Body.Close())

	wantMetadata := fromYAML("apiVersion: meta.k8s.io/v1, kind: PartialObjectMetadata")
	wantMetadata.Object["metadata"] = wantV2.Object["metadata"]
	expect.Equal(t, "response to a GET of metadata", string(body), toJSON(wantMetadata))
}

// As with a deleted CRD, the objects do not come back when the resource is installed again.
func TestUninstallRemovesTheObjects(t *testing.T) {
	server := servertest.New()
	server.Put(newWidget("a"))
	server.Put(newWidget("b"))

	server.Uninstall("widgets")
	server.Install(widgetsV2)

	_, list := get(t, server, "/apis/example.com/v2/widgets")
	expect.Equal(t, "Widgets in v2", formatItems(list), "")
	code, _ := get(t, server, widgetsPath)
	expect.Equal(t, "status for Widgets in v1", code, http.StatusNotFound)
	code, _ = get(t, server, "/api/v1/pods")
	expect.Equal(t, "status for Pods", code, http.StatusOK)
}
