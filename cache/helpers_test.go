// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// This file has the setup steps that several test files share. Most are methods of a rig, which is
// a cache, a client that reads from it and an in-memory API server.

// serveFunc lets the server handle a request that a test has intercepted.
type serveFunc = func() (*http.Response, error)

// maxBackoff is the longest delay of client-go's reflector, plus time for the requests after it.
const maxBackoff = 65 * time.Second

// runCase runs a subtest with the fake clock of package synctest.
func runCase(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// runCases runs a subtest with a fake clock for each named case.
func runCases[Case any](t *testing.T, cases map[string]Case, test func(*testing.T, Case)) {
	t.Helper()
	for name, tc := range cases {
		runCase(t, name, func(t *testing.T) { test(t, tc) })
	}
}

// runWithAndWithout runs two subtests with a fake clock: one with true, and one with false.
func runWithAndWithout(t *testing.T, feature string, test func(*testing.T, bool)) {
	t.Helper()
	runCases(t, map[string]bool{"with " + feature: true, "without " + feature: false}, test)
}

// runForEachForm runs subtests with a fake clock for typed, unstructured and metadata-only objects.
func runForEachForm(t *testing.T, test func(*testing.T, apiutil.Form)) {
	t.Helper()
	for _, form := range everyForm {
		runCase(t, form.String(), func(t *testing.T) { test(t, form) })
	}
}

// emptyConfigMap returns a typed, unstructured or metadata-only ConfigMap without a name.
func emptyConfigMap(form apiutil.Form) client.Object { return newObject(form, "", "") }

// configMapOnNode returns a ConfigMap in the namespace "a" with a label and a data key "node".
func configMapOnNode(name, node string) *corev1.ConfigMap {
	obj := cm("a", name)
	obj.Labels = map[string]string{"node": node}
	obj.Data = map[string]string{"node": node}
	return obj
}

// labelledNamespace returns a Namespace for the server. The label is given as "key=value".
func labelledNamespace(name, label string) map[string]any {
	key, value, _ := strings.Cut(label, "=")
	return object(corev1.SchemeGroupVersion.WithKind("Namespace"), "", name, labelled(key, value))
}

// tenant returns a Namespace with the label "managed", for the examples.
func tenant(name, managed string) map[string]any {
	return labelledNamespace(name, "managed="+managed)
}

// withFinalizer is an argument for configMap.
var withFinalizer = map[string]any{"finalizers": []any{"example.com/x"}}

// namespaceSet returns a value for DefaultNamespaces in which no namespace has its own settings.
func namespaceSet(names ...string) map[string]cache.Config {
	configs := map[string]cache.Config{}
	for _, name := range names {
		configs[name] = cache.Config{}
	}
	return configs
}

// forConfigMaps returns a value for Options.ByObject.
func forConfigMaps(settings cache.ByObject) map[client.Object]cache.ByObject {
	return map[client.Object]cache.ByObject{&corev1.ConfigMap{}: settings}
}

func nameSelector(name string) fields.Selector {
	return fields.OneTermEqualSelector("metadata.name", name)
}

func indexByName(obj client.Object) []string { return []string{obj.GetName()} }

func identityTransform(in any) (any, error) { return in, nil }

// replaceLabelsWithData is a transform that gives ConfigMaps labels which the server does not know.
func replaceLabelsWithData(in any) (any, error) {
	if obj, ok := in.(*corev1.ConfigMap); ok {
		obj.Labels = obj.Data
	}
	return in, nil
}

// fillCache starts the informer of ConfigMaps with a first List, which waits until it has synced.
func (r *rig) fillCache() {
	r.Helper()
	r.list()
}

// mustCreate creates an object with the client that reads from the cache.
func (r *rig) mustCreate(obj client.Object) {
	r.Helper()
	r.must(r.client.Create(r.Context(), obj))
}

// mustDelete deletes an object with the client that reads from the cache.
func (r *rig) mustDelete(obj client.Object) {
	r.Helper()
	r.must(r.client.Delete(r.Context(), obj))
}

// mustPatch sends a JSON merge patch with the client that reads from the cache.
func (r *rig) mustPatch(obj client.Object, patch string, opts ...client.PatchOption) {
	r.Helper()
	r.must(r.client.Patch(r.Context(), obj, merge(patch), opts...))
}

// tryGet returns the error of a cached Get of a ConfigMap.
func (r *rig) tryGet(namespace, name string, opts ...client.GetOption) error {
	return r.client.Get(r.Context(), key(namespace, name), &corev1.ConfigMap{}, opts...)
}

// tryList returns the error of a cached List of ConfigMaps.
func (r *rig) tryList(opts ...client.ListOption) error {
	return r.client.List(r.Context(), &corev1.ConfigMapList{}, opts...)
}

// tryDeleteAllOf returns the error of a DeleteAllOf of ConfigMaps.
func (r *rig) tryDeleteAllOf(opts ...client.DeleteAllOfOption) error {
	return r.client.DeleteAllOf(r.Context(), &corev1.ConfigMap{}, opts...)
}

// addIndex adds a field index of typed ConfigMaps.
func (r *rig) addIndex(field string, extract client.IndexerFunc) {
	r.Helper()
	r.must(r.cache.IndexField(r.Context(), &corev1.ConfigMap{}, field, extract))
}

// recordEvents adds a handler to the informer of obj's kind, and returns the record of its events.
func (r *rig) recordEvents(obj client.Object, opts ...cache.InformerGetOption) *eventLog {
	r.Helper()
	events := new(eventLog)
	r.handle(r.informer(obj, opts...), events.handler())
	return events
}

// idleHandler returns an event handler for tests that only need one to be registered.
func idleHandler() toolscache.ResourceEventHandler { return new(eventLog).handler() }

// advanceServerVersion raises the server's resourceVersion without an event for ConfigMaps.
func (r *rig) advanceServerVersion() { r.server.Put(object(widgetKind, "a", "other")) }

// failRequests makes all requests with a verb fail.
func (r *rig) failRequests(verb string, err error) {
	r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
		if req.Verb == verb {
			return nil, err
		}
		return serve()
	})
}

// forbidden returns an API error with status 403.
func forbidden(message string) error {
	return servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, message)
}

// forbidNamespace refuses all requests in a namespace until grantAccess is called.
func (r *rig) forbidNamespace(namespace string) (grantAccess func()) {
	return forbid(r.server, namespace)
}

// forbid is forbidNamespace for the examples, which have no rig.
func forbid(server *servertest.Server, namespace string) (grantAccess func()) {
	var granted atomic.Bool
	server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
		if req.Namespace == namespace && !granted.Load() {
			return nil, forbidden("no role binding in " + namespace)
		}
		return serve()
	})
	return func() { granted.Store(true) }
}

// contents returns the cache's summary of each kind that it holds.
func (r *rig) contents() []cache.KindContents {
	return r.cache.(interface{ Contents() []cache.KindContents }).Contents()
}

// metricLabels returns the label values of all series of the metric wherry_cache_<name>. Within a
// series, they are sorted by the name of the label.
func (r *rig) metricLabels(name string) (values []string) {
	families, err := metrics.Registry.Gather()
	r.must(err)
	for _, family := range families {
		if family.GetName() != "wherry_cache_"+name {
			continue
		}
		for _, series := range family.GetMetric() {
			for _, label := range series.GetLabel() {
				values = append(values, label.GetValue())
			}
		}
	}
	return values
}
