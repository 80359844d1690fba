// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager/metrics"
)

func TestMain(m *testing.M) {
	log.SetLogger(funcr.New(func(_, args string) {
		logLock.Lock()
		defer logLock.Unlock()
		logText.WriteString(args + "\n")
	}, funcr.Options{}))
	goleak.VerifyTestMain(m)
}

var (
	logLock sync.Mutex
	logText strings.Builder
)

// logged empties the log and returns a function that reads it.
func logged() func() string {
	logLock.Lock()
	defer logLock.Unlock()
	logText.Reset()
	return func() string {
		logLock.Lock()
		defer logLock.Unlock()
		return logText.String()
	}
}

// rig has a test server, a cache, a client that reads from the cache and one that reads from the server.
type rig struct {
	*testing.T
	server *servertest.Server
	cache  cache.Cache
	client client.Client
	live   client.Client
}

// start returns a rig whose cache runs until the test ends.
func start(t *testing.T, opts cache.Options, objects ...map[string]any) *rig {
	t.Helper()
	r := prepare(t, opts, objects...)
	r.start()
	return r
}

// prepare returns a rig whose cache is not started.
func prepare(t *testing.T, opts cache.Options, objects ...map[string]any) *rig {
	t.Helper()
	r := &rig{T: t, server: servertest.New()}
	for _, obj := range objects {
		r.server.Put(obj)
	}
	opts.HTTPClient = r.server.HTTPClient()
	if opts.Mapper == nil {
		opts.Mapper = r.server.Mapper()
	}
	var err error
	r.cache, err = cache.New(r.server.Config(), opts)
	r.must(err)
	r.client, err = client.New(r.server.Config(), client.Options{HTTPClient: r.server.HTTPClient(), Mapper: r.server.Mapper(),
		Cache: &client.CacheOptions{Reader: r.cache, Unstructured: true, EnableReadYourWritesConsistency: new(true)}})
	r.must(err)
	r.live, err = client.New(r.server.Config(), client.Options{HTTPClient: r.server.HTTPClient(), Mapper: r.server.Mapper()})
	r.must(err)
	return r
}

func (r *rig) start() {
	r.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.cache.Start(ctx) }()
	r.Cleanup(func() {
		cancel()
		r.must(<-done)
	})
	if !r.cache.WaitForCacheSync(ctx) {
		r.Fatal("the cache did not start")
	}
}

// within runs a test with fake time, see package synctest.
func within(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, f)
}

func (r *rig) must(errs ...error) {
	r.Helper()
	for _, err := range errs {
		if err != nil {
			r.Fatal(err)
		}
	}
}

// want fails the test unless both values are printed in the same way.
func (r *rig) want(got, want any) {
	r.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.Fatalf("got %v, want %v", got, want)
	}
}

var (
	configMapKind = corev1.SchemeGroupVersion.WithKind("ConfigMap")
	widgetKind    = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Widget"}
)

// configMap returns a ConfigMap for the server. more has additional fields; labels and finalizers go into the metadata.
func configMap(namespace, name string, more ...map[string]any) map[string]any {
	return object(configMapKind, namespace, name, more...)
}

func object(kind schema.GroupVersionKind, namespace, name string, more ...map[string]any) map[string]any {
	m := map[string]any{"name": name}
	if namespace != "" {
		m["namespace"] = namespace
	}
	out := map[string]any{"apiVersion": kind.GroupVersion().String(), "kind": kind.Kind, "metadata": m}
	for _, fields := range more {
		for key, value := range fields {
			if key == "labels" || key == "finalizers" {
				m[key] = value
			} else {
				out[key] = value
			}
		}
	}
	return out
}

func labelled(key, value string) map[string]any {
	return map[string]any{"labels": map[string]any{key: value}}
}

func data(key, value string) map[string]any {
	return map[string]any{"data": map[string]any{key: value}}
}

// cm returns a ConfigMap for a client.
func cm(namespace, name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
}

func key(namespace, name string) client.ObjectKey {
	return client.ObjectKey{Namespace: namespace, Name: name}
}

// get reads a ConfigMap from the cache; nil if it is not found.
func (r *rig) get(namespace, name string, opts ...client.GetOption) *corev1.ConfigMap {
	r.Helper()
	m := &corev1.ConfigMap{}
	if err := r.client.Get(r.Context(), key(namespace, name), m, opts...); !apierrors.IsNotFound(err) {
		r.must(err)
		return m
	}
	return nil
}

// list returns the keys of the ConfigMaps that a cached List returns, in that order.
func (r *rig) list(opts ...client.ListOption) []string {
	r.Helper()
	var list corev1.ConfigMapList
	r.must(r.client.List(r.Context(), &list, opts...))
	return keysOf(r.T, &list)
}

func keysOf(t *testing.T, list client.ObjectList) (out []string) {
	t.Helper()
	items, err := meta.ExtractList(list)
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range items {
		m := item.(client.Object)
		out = append(out, strings.TrimPrefix(m.GetNamespace()+"/"+m.GetName(), "/"))
	}
	return out
}

var everyForm = []apiutil.Form{apiutil.Typed, apiutil.Unstructured, apiutil.Metadata}

// inForm returns an empty ConfigMap and an empty list of them in a form.
func inForm(form apiutil.Form) (client.Object, client.ObjectList) {
	switch form {
	case apiutil.Unstructured:
		return ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, configMapKind)
	case apiutil.Metadata:
		return ofKind(&metav1.PartialObjectMetadata{}, &metav1.PartialObjectMetadataList{}, configMapKind)
	}
	return &corev1.ConfigMap{}, &corev1.ConfigMapList{}
}

func ofKind(obj client.Object, list client.ObjectList, kind schema.GroupVersionKind) (client.Object, client.ObjectList) {
	obj.GetObjectKind().SetGroupVersionKind(kind)
	list.GetObjectKind().SetGroupVersionKind(apiutil.ListKind(kind))
	return obj, list
}

// informer returns the informer of obj's kind.
func (r *rig) informer(obj client.Object, opts ...cache.InformerGetOption) cache.Informer {
	r.Helper()
	i, err := r.cache.GetInformer(r.Context(), obj, opts...)
	r.must(err)
	return i
}

// eventLog records the events of a handler in their order.
type eventLog struct{ events []string }

func (h *eventLog) handler() toolscache.ResourceEventHandlerDetailedFuncs {
	note := func(what string, obj any) { h.events = append(h.events, what+" "+obj.(client.Object).GetName()) }
	return toolscache.ResourceEventHandlerDetailedFuncs{
		AddFunc: func(obj any, initial bool) {
			if initial {
				note("initial", obj)
			} else {
				note("add", obj)
			}
		},
		UpdateFunc: func(_, obj any) { note("update", obj) },
		DeleteFunc: func(obj any) {
			if last, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
				note("missed the deletion of", last.Obj)
			} else {
				note("delete", obj)
			}
		},
	}
}

// take waits until all events have arrived, returns them and empties the log.
func (h *eventLog) take() []string {
	synctest.Wait()
	out := h.events
	h.events = nil
	return out
}

func (r *rig) handle(i cache.Informer, h toolscache.ResourceEventHandler) toolscache.ResourceEventHandlerRegistration {
	r.Helper()
	registration, err := i.AddEventHandler(h)
	r.must(err)
	return registration
}

// gauge returns the sum of a metric of the cache over all forms of ConfigMaps.
func (r *rig) gauge(name string) (sum float64) {
	r.Helper()
	families, err := metrics.Registry.Gather()
	r.must(err)
	for _, family := range families {
		if family.GetName() != "wherry_cache_"+name {
			continue
		}
		for _, m := range family.GetMetric() {
			for _, label := range m.GetLabel() {
				if label.GetName() == "kind" && label.GetValue() == "ConfigMap" {
					sum += m.GetGauge().GetValue() + m.GetCounter().GetValue()
				}
			}
		}
	}
	return sum
}

// wantAllConfirmed releases all events and checks that the cache has no unconfirmed writes soon after.
func (r *rig) wantAllConfirmed() {
	r.Helper()
	r.server.Release("configmaps")
	time.Sleep(15 * time.Second) // see maintenanceInterval
	r.server.Bookmark("configmaps")
	time.Sleep(15 * time.Second)
	r.want(r.gauge("unconfirmed_writes"), 0)
}

func sorted(in []string) []string { return slices.Sorted(slices.Values(in)) }

func merged(parts ...map[string]any) map[string]any {
	out := map[string]any{}
	for _, p := range parts {
		maps.Copy(out, p)
	}
	return out
}

var (
	inAAndB       = cache.Options{DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {}}}
	errOutOfOrder = servertest.Failure(500, metav1.StatusReasonInternalError, "out of order")
)

func errorOf[T any](_ T, err error) error { return err }

// wantErrors fails the test unless the text of each error contains a part.
func (r *rig) wantErrors(part string, errs ...error) {
	r.Helper()
	for n, err := range errs {
		if err == nil || !strings.Contains(err.Error(), part) {
			r.Fatalf("error %d is %v, want %q", n, err, part)
		}
	}
}

// extended returns the cache as the other layers see it.
func (r *rig) extended() extension.Cache { return r.cache.(extension.Cache) }

// timeout returns a context that ends after d.
func (r *rig) timeout(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(r.Context(), d)
	r.Cleanup(cancel)
	return ctx
}

// cost returns the virtual time that a call takes, and the namespace and the selectors of each list that is sent meanwhile.
func (r *rig) cost(call func()) string {
	r.server.Forget()
	began := time.Now()
	call()
	parts := []string{time.Since(began).String()}
	for _, q := range r.server.Requests() {
		if q.Verb == servertest.List {
			words := strings.Fields(cmp.Or(q.Namespace, "*") + " " + q.Query.Get("labelSelector") + " " + q.Query.Get("fieldSelector"))
			parts = append(parts, strings.Join(words, " "))
		}
	}
	return strings.Join(parts, "; ")
}

// wantList checks the result and the cost of a List.
func (r *rig) wantList(keys, cost string, opts ...client.ListOption) {
	r.Helper()
	var got []string
	r.want(r.cost(func() { got = r.list(opts...) }), cost)
	r.want(got, keys)
}

// failIn fails all requests for a resource in a namespace.
func (r *rig) failIn(resource, namespace string) {
	r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
		if req.Resource == resource && req.Namespace == namespace {
			return nil, errOutOfOrder
		}
		return serve()
	})
}

// hookedMapper calls a function before each lookup, and fails if that does.
type hookedMapper struct {
	meta.RESTMapper
	before func() error
}

func mapperWith(before func() error) hookedMapper {
	return hookedMapper{servertest.New().Mapper(), before}
}

func (m hookedMapper) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	err := m.before()
	if err != nil {
		return nil, err
	}
	return m.RESTMapper.RESTMapping(kind, versions...)
}

func (m hookedMapper) RESTMappings(kind schema.GroupKind, versions ...string) ([]*meta.RESTMapping, error) {
	mapping, err := m.RESTMapping(kind, versions...)
	return []*meta.RESTMapping{mapping}, err
}
