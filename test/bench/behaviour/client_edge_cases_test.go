// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// clientEdgeCases cover unusual options and wrappers of the client.
func clientEdgeCases() []testCase {
	cases := inArea("client", []testCase{
		{name: "a negative limit in an options struct", run: negativeLimit},
		{name: "fields that only Raw has", run: rawOptions,
			why: "a field of Raw applies unless another option sets it"},
		{name: "paging options of a watch", run: watchDropsPaging},
		{name: "the selector of all namespaces", run: allNamespacesSelector,
			why: `InNamespace("").AsSelector() selects everything`},
		{name: "list by a field selector that selects nothing", run: listWithNothingSelector,
			why: "so does fields.Nothing()"},
		{name: "list metadata by the kind of one", run: metadataListWithItemKind},
		{name: "a mapper that embeds another", run: overriddenRESTMapping},
		{name: "an unknown type in DisableFor", run: unknownTypeInDisableFor},
		{name: "a success without a body", run: emptyResponse},
		{name: "a watch outlasts the timeout", run: watchWithClientTimeout,
			why: "Timeout limits single requests and spares watches"},
		{name: "wrappers of a client that replaces Status", run: wrappedStatusDouble},
		{name: "the errors of a client of one namespace", run: namespacedClientErrors},
		{name: "a client of the empty namespace", run: emptyNamespacedClient,
			why: "a namespaced client with the empty namespace allows all"},
		{name: "a version that is no longer served", run: versionNoLongerServed,
			why: "a request in a version that is no longer served returns NoMatch instead of NotFound"},
	})
	return slices.Concat(cases, clientPatchCases(), clientSubresourceCases(), controllerutilCases())
}

// versionNoLongerServed checks whether an object looks deleted after the client's version has gone.
func versionNoLongerServed(t *testing.T, o *outcome) {
	definition := crd("fossils", "Fossil", "Namespaced")
	versions, _, err := unstructured.NestedSlice(definition.Object, "spec", "versions")
	must(t, err)
	other := maps.Clone(versions[0].(map[string]any))
	other["name"], other["storage"] = "v1beta1", false
	must(t, unstructured.SetNestedSlice(definition.Object, append(versions, other), "spec", "versions"))
	must(t, install(definition))

	obj := widget(namespace(t), "a")
	obj.SetKind("Fossil")
	isServed := func() bool {
		_, err := newClient(t).RESTMapper().RESTMapping(obj.GroupVersionKind().GroupKind(), "v1")
		return !meta.IsNoMatchError(err)
	}
	if !within(timeout, isServed) {
		t.Fatal("discovery does not list v1")
	}
	c := newClient(t)
	must(t, c.Create(t.Context(), obj))

	stopServing := []byte(`[{"op":"replace","path":"/spec/versions/0/served","value":false}]`)
	must(t, c.Patch(t.Context(), definition, client.RawPatch(types.JSONPatchType, stopServing)))
	if !within(timeout, func() bool { return !isServed() }) {
		t.Fatal("discovery still lists v1")
	}

	want := perLibrary{upstream: "NotFound", wherry: "no match"}
	o.expect(t, "get", c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj.DeepCopy()), want)
	o.expect(t, "delete", c.Delete(t.Context(), obj), want)
}

// negativeLimit checks that a negative limit does not override an earlier one.
func negativeLimit(t *testing.T, o *outcome) {
	var opts client.ListOptions
	opts.ApplyOptions([]client.ListOption{client.Limit(2), &client.ListOptions{Limit: -1}})
	o.expect(t, "limit", opts.Limit, 2)
}

// rawOptions checks whether unset options erase the corresponding fields of Raw.
func rawOptions(t *testing.T, o *outcome) {
	deleteOpts := client.DeleteOptions{Raw: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}}
	o.expect(t, "dry run", deleteOpts.AsDeleteOptions().DryRun, perLibrary{upstream: "[]", wherry: "[All]"})

	listOpts := client.ListOptions{Raw: &metav1.ListOptions{Limit: 1}}
	o.expect(t, "limit", listOpts.AsListOptions().Limit, perLibrary{upstream: 0, wherry: 1})
}

// watchDropsPaging checks that Limit and Continue are not sent with a watch.
func watchDropsPaging(t *testing.T, o *outcome) {
	opts := client.ListOptions{Limit: 1, Continue: "x", Raw: &metav1.ListOptions{Watch: true}}
	sent := opts.AsListOptions()
	o.expect(t, "limit and token", fmt.Sprintf("%d %q", sent.Limit, sent.Continue), `0 ""`)
}

// allNamespacesSelector checks whether the empty namespace still means "all" as a selector.
func allNamespacesSelector(t *testing.T, o *outcome) {
	matches := client.InNamespace("").AsSelector().Matches(fields.Set{"metadata.namespace": "a"})
	o.expect(t, "matches", matches, perLibrary{upstream: false, wherry: true})
}

// listWithNothingSelector checks fields.Nothing, whose empty text would make the server return
// everything.
func listWithNothingSelector(t *testing.T, o *outcome) {
	c, ns := newClient(t), namespace(t)
	configMap(t, ns, "a", nil)

	var list corev1.ConfigMapList
	err := c.List(t.Context(), &list, client.InNamespace(ns), client.MatchingFieldsSelector{Selector: fields.Nothing()})

	o.expect(t, "error", err, "ok")
	o.expect(t, "items", named(list.Items), perLibrary{upstream: "[a]", wherry: "[]"})
}

// metadataListWithItemKind checks that the kind of a metadata list may lack the suffix "List", and
// stays so.
func metadataListWithItemKind(t *testing.T, o *outcome) {
	c, ns := newClient(t), namespace(t)
	configMap(t, ns, "a", nil)
	list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}}

	must(t, c.List(t.Context(), list, client.InNamespace(ns)))
	o.expect(t, "kinds", list.Kind+" "+list.Items[0].Kind, "ConfigMap ConfigMap")
}

// customScope is a scope that apimachinery does not have.
type customScope string

func (s customScope) Name() meta.RESTScopeName { return meta.RESTScopeName(s) }

// configMapMapper maps every kind to ConfigMaps. It overrides only RESTMapping, and the mapper that
// it embeds knows no kinds.
type configMapMapper struct {
	*meta.DefaultRESTMapper
	scope meta.RESTScope
}

func (m configMapMapper) RESTMapping(schema.GroupKind, ...string) (*meta.RESTMapping, error) {
	return &meta.RESTMapping{Resource: corev1.SchemeGroupVersion.WithResource("configmaps"), Scope: m.scope}, nil
}

func newConfigMapMapper() configMapMapper {
	return configMapMapper{DefaultRESTMapper: meta.NewDefaultRESTMapper(nil), scope: meta.RESTScopeNamespace}
}

// overriddenRESTMapping checks that the client calls the overriding method, and how it treats
// unknown scopes.
func overriddenRESTMapping(t *testing.T, o *outcome) {
	c, err := client.New(server, client.Options{Mapper: newConfigMapMapper()})
	must(t, err)
	o.expect(t, "create", c.Create(t.Context(), newConfigMap(namespace(t), "a", nil)), "ok")

	namespaced, err := apiutil.IsGVKNamespaced(widgetKind, configMapMapper{scope: customScope("")})
	o.expect(t, `scope ""`, fmt.Sprint(namespaced, " ", verdict(err)), "false error")

	namespaced, err = apiutil.IsGVKNamespaced(widgetKind, configMapMapper{scope: customScope("other")})
	o.expect(t, `scope "other"`, fmt.Sprint(namespaced, " ", verdict(err)), "true ok")
}

// unknownTypeInDisableFor checks that New rejects a type that is not in the scheme.
func unknownTypeInDisableFor(t *testing.T, o *outcome) {
	cacheOpts := &client.CacheOptions{Reader: newClient(t), DisableFor: []client.Object{&foreign{}}}

	_, err := client.New(server, client.Options{Cache: cacheOpts})
	o.expect(t, "error", err, "not registered")
}

// emptyResponse checks that a 200 without a body is an error, and leaves the caller's object
// intact.
func emptyResponse(t *testing.T, o *outcome) {
	emptyOnPut := wire(func(r *http.Request) *http.Response {
		if r.Method != http.MethodPut {
			return nil // pass the request on
		}
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody, Request: r}
	})
	c, err := client.New(emptyOnPut, client.Options{})
	must(t, err)
	cm := newConfigMap(namespace(t), "a", nil)

	o.expect(t, "error", c.Update(t.Context(), cm), "error")
	o.expect(t, "caller", diffFields(nil, fieldsOf(t, cm)), "{data{key=value} metadata{name=a namespace=*}}")
}

// watchWithClientTimeout checks whether the Timeout of a rest.Config ends a watch.
func watchWithClientTimeout(t *testing.T, o *outcome) {
	ns := namespace(t)
	limited := rest.CopyConfig(server)
	limited.Timeout = 3 * time.Second
	c, err := client.NewWithWatch(limited, client.Options{Mapper: newConfigMapMapper()})
	must(t, err)

	var events watch.Interface
	within(timeout, func() bool { // a busy server may need more than 3 s to open the watch
		events, err = c.Watch(t.Context(), &corev1.ConfigMapList{}, client.InNamespace(ns), client.HasLabels{"none"},
			&client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}})
		return err == nil
	})
	must(t, err)
	defer events.Stop()

	state := "open"
	select {
	case <-events.ResultChan(): // no object matches, so this is the end of the watch
		state = "cut"
	case <-time.After(limited.Timeout + time.Second):
	}
	o.expect(t, "watch", state, perLibrary{upstream: "cut", wherry: "open"})
}

// clientWithOwnStatus is a test double that replaces Status, but not SubResource.
type clientWithOwnStatus struct {
	client.Client
	status client.SubResourceWriter
}

func (c clientWithOwnStatus) Status() client.SubResourceWriter { return c.status }

// wrappedStatusDouble checks which wrappers call Status of the inner client. The double accepts
// every update. Wrappers that call SubResource instead reach the server, which has no such pod.
func wrappedStatusDouble(t *testing.T, o *outcome) {
	c, ns := newClient(t), namespace(t)
	acceptAll := interceptor.NewClient(c, interceptor.Funcs{
		SubResourceUpdate: func(context.Context, client.Client, string, client.Object, ...client.SubResourceUpdateOption) error {
			return nil
		},
	})
	double := clientWithOwnStatus{Client: c, status: acceptAll.Status()}
	updateStatus := func(wrapper client.Client) error {
		return wrapper.Status().Update(t.Context(), pod(ns, "absent"))
	}

	o.expect(t, "update", updateStatus(client.WithFieldOwner(double, "me")), "ok")
	o.expect(t, "update", updateStatus(client.WithFieldValidation(double, metav1.FieldValidationStrict)), "ok")
	o.expect(t, "update", updateStatus(client.NewDryRunClient(double)), "NotFound")
	o.expect(t, "update", updateStatus(client.NewNamespacedClient(double, ns)), "NotFound")
}

// namespacedClientErrors checks the exact errors for an object in another namespace.
func namespacedClientErrors(t *testing.T, o *outcome) {
	c := client.NewNamespacedClient(newClient(t), "mine")
	cm := newConfigMap("other", "a", nil)

	o.expect(t, "get", fmt.Sprint(c.Get(t.Context(), client.ObjectKeyFromObject(cm), cm)),
		"namespace other provided for the object a does not match the namespace mine on the client")
	o.expect(t, "create", fmt.Sprint(c.Create(t.Context(), cm)),
		"namespace other of the object a does not match the namespace mine on the client")
	o.expect(t, "apply", fmt.Sprint(c.Apply(t.Context(), applied("other", "1"))),
		"namespace other provided for the object a does not match the namespace mine on the client")
}

// emptyNamespacedClient checks whether a client for the namespace "" may write to any namespace.
func emptyNamespacedClient(t *testing.T, o *outcome) {
	c := client.NewNamespacedClient(newClient(t), "")

	err := c.Create(t.Context(), newConfigMap(namespace(t), "a", nil))
	o.expect(t, "create", err, perLibrary{upstream: "error", wherry: "ok"})
}
