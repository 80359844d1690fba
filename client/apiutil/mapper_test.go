// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/servertest"
)

var (
	podKind    = schema.GroupKind{Kind: "Pod"}
	widgetKind = schema.GroupKind{Group: "example.com", Kind: "Widget"}
)

// widgets returns the resource of the kind Widget in a version, with the given plural name.
func widgets(version, plural string, clusterScoped bool) servertest.Resource {
	return servertest.Resource{Name: plural, Kind: widgetKind.WithVersion(version), ClusterScoped: clusterScoped}
}

// newDiscoveryServer returns a server without widgets.
func newDiscoveryServer() *servertest.Server {
	s := servertest.New()
	s.Uninstall("widgets")
	return s
}

// document sets the responses to some paths. The text "down" stands for an extension API server that is down.
func document(s *servertest.Server, contentType string, texts map[string]string) {
	s.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		text, found := texts[r.Path]
		if !found {
			return serve()
		}
		if text == "down" {
			return nil, servertest.Failure(http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable, "no endpoints")
		}
		res := servertest.Reply(http.StatusOK, json.RawMessage(text))
		res.Header.Set("Content-Type", contentType)
		return res, nil
	})
}

func newMapper(t *testing.T, s *servertest.Server) *lazyMapper {
	t.Helper()
	m, err := NewDynamicRESTMapper(s.Config(), s.HTTPClient())
	if err != nil {
		t.Fatal(err)
	}
	return m.(*lazyMapper)
}

func TestMapperDiscoveryIsLazyAndShared(t *testing.T) {
	s := newDiscoveryServer()
	m := newMapper(t, s)
	if asked := s.Requests(); len(asked) != 0 {
		t.Fatalf("NewDynamicRESTMapper sent %v", asked)
	}
	var wait sync.WaitGroup
	for range 20 {
		wait.Go(func() {
			if _, err := m.RESTMapping(podKind, "v1"); err != nil {
				t.Error(err)
			}
		})
	}
	wait.Wait()
	mapping, err := m.RESTMapping(schema.GroupKind{Group: "apps", Kind: "Deployment"}, "v1")
	if err != nil || mapping.Resource.Resource != "deployments" || mapping.Scope.Name() != meta.RESTScopeNameNamespace {
		t.Errorf("got %v, %v", mapping, err)
	}
	if asked := s.Requests(); len(asked) != 2 {
		t.Errorf("requests %v, want the two documents once", asked)
	}
	mapping.Resource.Resource = "spoiled"
	if again, _ := m.RESTMapping(schema.GroupKind{Group: "apps", Kind: "Deployment"}, "v1"); again.Resource.Resource != "deployments" {
		t.Error("a caller changed the result of others")
	}
}

func TestMapperLookups(t *testing.T) {
	s := newDiscoveryServer()
	s.Install(widgets("v2", "widgets", false))
	s.Install(widgets("v1", "widgets", false))
	m := newMapper(t, s)
	if mapping, err := m.RESTMapping(widgetKind); err != nil || mapping.Resource.Version != "v2" {
		t.Errorf("the preferred version comes first: %v, %v", mapping, err)
	}
	if mapping, err := m.RESTMapping(widgetKind, "v1"); err != nil || mapping.Resource.Version != "v1" {
		t.Errorf("the version that was asked for: %v, %v", mapping, err)
	}
	if mapping, err := m.RESTMapping(widgetKind, "v9", "v1"); err != nil || mapping.Resource.Version != "v1" {
		t.Errorf("the first version that exists: %v, %v", mapping, err)
	}
	for _, versions := range [][]string{nil, {"v1"}} {
		mapping, err := m.RESTMapping(schema.GroupKind{Group: "example.com", Kind: "widget"}, versions...)
		if err != nil || mapping.Resource.Resource != "widgets" {
			t.Errorf("a kind in lower case, versions %v: %v, %v", versions, mapping, err)
		}
	}
	if mappings, err := m.RESTMappings(widgetKind); err != nil || len(mappings) != 2 {
		t.Errorf("RESTMappings: %v, %v", mappings, err)
	}
	if kind, err := m.KindFor(schema.GroupVersionResource{Resource: "widgets"}); err != nil || kind.Kind != "Widget" || kind.Version != "v2" {
		t.Errorf("KindFor: %v, %v", kind, err)
	}
	if kinds, err := m.KindsFor(schema.GroupVersionResource{Resource: "widgets"}); err != nil || len(kinds) != 2 {
		t.Errorf("KindsFor: %v, %v", kinds, err)
	}
	if resource, err := m.ResourceFor(schema.GroupVersionResource{Group: "example.com", Resource: "widget"}); err != nil || resource.Resource != "widgets" {
		t.Errorf("ResourceFor: %v, %v", resource, err)
	}
	if resources, err := m.ResourcesFor(schema.GroupVersionResource{Resource: "widgets", Version: "v1"}); err != nil || len(resources) != 1 {
		t.Errorf("ResourcesFor: %v, %v", resources, err)
	}
	if singular, err := m.ResourceSingularizer("widgets"); err != nil || singular != "widget" {
		t.Errorf("ResourceSingularizer: %q, %v", singular, err)
	}
	if asked := s.Requests(); len(asked) != 2 {
		t.Errorf("requests %v", asked)
	}
}

// Lookups of missing kinds do not wait, and concurrent ones share a discovery, even if it fails.
func TestMapperMissingKinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDiscoveryServer()
		m := newMapper(t, s)
		start := time.Now()
		for range 10 {
			if _, err := m.RESTMapping(widgetKind, "v1"); !meta.IsNoMatchError(err) {
				t.Errorf("got %v", err)
			}
		}
		if took := time.Since(start); took > 0 {
			t.Errorf("10 misses took %v", took)
		}
		for _, down := range []error{nil, errors.New("connection refused")} {
			s.Forget()
			s.Intercept(func(_ *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
				time.Sleep(time.Second)
				if down != nil {
					return nil, down
				}
				return serve()
			})
			var wait sync.WaitGroup
			for range 50 {
				wait.Go(func() {
					if _, err := m.RESTMapping(widgetKind, "v1"); err == nil || meta.IsNoMatchError(err) != (down == nil) {
						t.Errorf("got %v", err)
					}
				})
			}
			wait.Wait()
			// The first discovery may have started before the other lookups, which then share a second one.
			if looks := len(s.Requests()); looks > 2 {
				t.Errorf("%d discoveries for 50 concurrent lookups, with the server error %v", looks, down)
			}
		}
	})
}

// A CRD can be used as soon as it is installed, even right after a lookup that did not find it.
func TestMapperFindsNewCRD(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDiscoveryServer()
		m := newMapper(t, s)
		if _, err := m.RESTMapping(widgetKind, "v1"); !meta.IsNoMatchError(err) {
			t.Fatalf("got %v", err)
		}
		time.Sleep(100 * time.Millisecond)
		s.Install(widgets("v1", "widgets", false))
		start := time.Now()
		mapping, err := m.RESTMapping(widgetKind, "v1")
		if err != nil || mapping.Resource.Resource != "widgets" {
			t.Fatalf("got %v, %v", mapping, err)
		}
		if took := time.Since(start); took > 0 {
			t.Errorf("took %v", took)
		}
	})
}

func TestMapperServerChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDiscoveryServer()
		s.Install(widgets("v1", "widgets", false))
		m := newMapper(t, s)
		if _, err := m.RESTMapping(widgetKind, "v1"); err != nil {
			t.Fatal(err)
		}
		// The lookup of a new version makes the mapper ask again for the old one.
		s.Uninstall("widgets")
		s.Install(widgets("v2", "widgets", true))
		if mapping, err := m.RESTMapping(widgetKind, "v2"); err != nil || mapping.Scope.Name() != meta.RESTScopeNameRoot {
			t.Fatalf("v2: %v, %v", mapping, err)
		}
		if _, err := m.RESTMapping(widgetKind, "v1"); !meta.IsNoMatchError(err) {
			t.Errorf("v1: %v", err)
		}
		// A kind gets another resource name.
		s.Uninstall("widgets")
		s.Install(widgets("v2", "gadgets", false))
		m.Reset()
		if mapping, err := m.RESTMapping(widgetKind, "v2"); err != nil || mapping.Resource.Resource != "gadgets" {
			t.Errorf("renamed: %v, %v", mapping, err)
		}
		// Lookups without a version notice a new version too.
		s.Uninstall("gadgets")
		s.Install(widgets("v3", "gadgets", false))
		m.Reset()
		if mapping, err := m.RESTMapping(widgetKind); err != nil || mapping.Resource.Version != "v3" {
			t.Errorf("without a version: %v, %v", mapping, err)
		}
		// The kind disappears.
		s.Uninstall("gadgets")
		m.Reset()
		if _, err := m.RESTMapping(widgetKind, "v2"); !meta.IsNoMatchError(err) {
			t.Errorf("gone: %v", err)
		}
		if _, err := m.RESTMapping(podKind, "v1"); err != nil {
			t.Errorf("another kind: %v", err)
		}
		m.Reset()
		s.Forget()
		if _, err := m.RESTMapping(podKind, "v1"); err != nil || len(s.Requests()) != 2 {
			t.Errorf("after Reset: %v", err)
		}
	})
}

// If the extension API server of a group is down, its kinds are not reported as missing, and other groups still work.
func TestMapperUnavailableGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDiscoveryServer()
		document(s, "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList", map[string]string{
			"/apis":                        `{"items":[{"metadata":{"name":"metrics.k8s.io"},"versions":[{"version":"v1beta1","freshness":"Stale"}]}]}`,
			"/apis/metrics.k8s.io/v1beta1": "down",
		})
		m := newMapper(t, s)
		if _, err := m.RESTMapping(podKind, "v1"); err != nil {
			t.Fatal(err)
		}
		_, err := m.RESTMapping(schema.GroupKind{Group: "metrics.k8s.io", Kind: "NodeMetrics"}, "v1beta1")
		var failed *ErrResourceDiscoveryFailed
		if !errors.As(err, &failed) || meta.IsNoMatchError(err) || !strings.Contains(err.Error(), "no endpoints") {
			t.Errorf("got %v", err)
		}
		if _, err := m.RESTMapping(widgetKind, "v1"); !meta.IsNoMatchError(err) {
			t.Errorf("a missing kind of another group: %v", err)
		}
		if _, err := m.KindFor(schema.GroupVersionResource{Resource: "nodemetrics"}); !errors.As(err, &failed) {
			t.Errorf("a lookup in all groups: %v", err)
		}
	})
}

func TestMapperWithoutAggregatedDiscovery(t *testing.T) {
	s := servertest.New()
	document(s, "application/json", map[string]string{
		"/api":    `{"kind":"APIVersions","versions":["v1"]}`,
		"/api/v1": `{"kind":"APIResourceList","resources":[{"name":"pods","singularName":"","kind":"Pod","namespaced":true},{"name":"pods/status","kind":"Pod","namespaced":true}]}`,
		"/apis": `{"kind":"APIGroupList","groups":[
			{"name":"example.com","versions":[{"groupVersion":"example.com/v1","version":"v1"},{"groupVersion":"example.com/v2","version":"v2"}],"preferredVersion":{"version":"v2"}},
			{"name":"broken.io","versions":[{"groupVersion":"broken.io/v1","version":"v1"}],"preferredVersion":{"version":"v1"}}]}`,
		"/apis/example.com/v1": `{"resources":[{"name":"widgets","singularName":"widget","kind":"Widget","namespaced":true}]}`,
		"/apis/example.com/v2": `{"resources":[{"name":"widgets","singularName":"widget","kind":"Widget","namespaced":false}]}`,
		"/apis/broken.io/v1":   "down",
	})
	m := newMapper(t, s)
	if mapping, err := m.RESTMapping(podKind, "v1"); err != nil || mapping.Scope.Name() != meta.RESTScopeNameNamespace {
		t.Fatalf("pod: %v, %v", mapping, err)
	}
	if mapping, err := m.RESTMapping(widgetKind); err != nil || mapping.Resource.Version != "v2" {
		t.Errorf("widget: %v, %v", mapping, err)
	}
	if asked := s.Requests(); len(asked) != 5 {
		t.Errorf("requests %v", asked)
	}
	_, err := m.RESTMapping(schema.GroupKind{Group: "broken.io", Kind: "Thing"}, "v1")
	if failed := (*ErrResourceDiscoveryFailed)(nil); !errors.As(err, &failed) || len(*failed) != 1 {
		t.Errorf("broken group: %v", err)
	}
}

func TestMapperUnreachableServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDiscoveryServer()
		s.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
			return nil, errors.New("connection refused")
		})
		m := newMapper(t, s)
		_, err := m.RESTMapping(podKind, "v1")
		if err == nil || meta.IsNoMatchError(err) || !strings.Contains(err.Error(), "connection refused") {
			t.Fatalf("got %v", err)
		}
		s.Intercept(nil)
		if _, err := m.RESTMapping(podKind, "v1"); err != nil {
			t.Errorf("recovered: %v", err)
		}
	})
}

func TestMapperNilArguments(t *testing.T) {
	if _, err := NewDynamicRESTMapper(nil, &http.Client{}); err == nil {
		t.Error("nil config")
	}
	if _, err := NewDynamicRESTMapper(&rest.Config{}, nil); err == nil {
		t.Error("nil client")
	}
}

func TestMapperReportsAnInvalidHost(t *testing.T) {
	m, err := NewDynamicRESTMapper(&rest.Config{Host: "https://%zz"}, servertest.New().HTTPClient())
	if m != nil || err == nil {
		t.Errorf("got %v and %v", m, err)
	}
}
