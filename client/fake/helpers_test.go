// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Kinds, in the form that manifest takes.
const (
	podKind        = "v1 Pod"
	configMapKind  = "v1 ConfigMap"
	deploymentKind = "apps/v1 Deployment"
	customKind     = "example.com/v1 Mouse" // has no Go type, and a plural that cannot be guessed
)

// Two field managers.
const (
	ownerMe  = client.FieldOwner("me")
	ownerYou = client.FieldOwner("you")
)

// noError makes failsWith expect success.
const noError metav1.StatusReason = ""

var (
	errInjected      = errors.New("broken")
	removeFinalizers = mergePatch(`{"metadata":{"finalizers":null}}`)
)

// equal is expect.Equal under the name that watch_test.go uses.
func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	expect.Equal(t, what, got, want)
}

// expectJSON checks the JSON encoding of got.
func expectJSON[T any](t *testing.T, what string, got T, wantJSON string) {
	t.Helper()
	expect.Equal(t, what, text(got), wantJSON)
}

// expectSameJSON checks that two values have the same JSON encoding.
func expectSameJSON[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	expectJSON(t, what, got, text(want))
}

// failsWith checks that err is an API error with the given reason, or nil for noError.
func failsWith(t *testing.T, what string, err error, want metav1.StatusReason) {
	t.Helper()
	if want == noError {
		expect.ErrorIs(t, what, err, nil)
	} else if apierrors.ReasonForError(err) != want {
		t.Errorf("%s: got %v, want the reason %q", what, err, want)
	}
}

// manifest returns an object in the namespace "a". Its name is "x" unless content sets another.
// content is a YAML flow mapping without the outer braces:
//
//	manifest("apps/v1 Deployment", "spec: {replicas: 3}, status: {replicas: 2}")
func manifest(versionAndKind, content string) *unstructured.Unstructured {
	obj := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte("{"+content+"}"), &obj.Object); err != nil {
		panic(err)
	}

	apiVersion, kind, _ := strings.Cut(versionAndKind, " ")
	obj.SetAPIVersion(apiVersion)
	obj.SetKind(kind)
	obj.SetNamespace("a")
	obj.SetName(cmp.Or(obj.GetName(), "x"))
	return obj
}

// emptyManifest returns the object a/x without any content.
func emptyManifest(kind string) *unstructured.Unstructured { return manifest(kind, "") }

// applyConfig returns a manifest for Apply.
func applyConfig(kind, content string) runtime.ApplyConfiguration {
	return client.ApplyConfigurationFromUnstructured(manifest(kind, content))
}

func mergePatch(data string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(data)) }

// exists reports whether obj is stored. If so, it reads the stored state into obj.
func exists(t *testing.T, c client.Client, obj client.Object) bool {
	t.Helper()
	err := c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
	must(t, client.IgnoreNotFound(err))
	return err == nil
}

// storedJSON returns a field, such as "spec.replicas", of the stored object a/x. It returns "null"
// if the field is missing.
func storedJSON(t *testing.T, c client.Client, kind, path string) string {
	t.Helper()
	obj := emptyManifest(kind)
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj))
	value, _, _ := unstructured.NestedFieldNoCopy(obj.Object, strings.Split(path, ".")...)
	return text(value)
}

func mustList(t *testing.T, c client.Client, kind string, opts ...client.ListOption) *unstructured.UnstructuredList {
	t.Helper()
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(emptyManifest(kind + "List").GroupVersionKind())
	must(t, c.List(t.Context(), list, opts...))
	return list
}

// listNames returns the names of the listed objects, separated by spaces.
func listNames(t *testing.T, c client.Client, kind string, opts ...client.ListOption) string {
	t.Helper()
	var names []string
	for _, item := range mustList(t, c, kind, opts...).Items {
		names = append(names, item.GetName())
	}
	return strings.Join(names, " ")
}

// bufferedEvents takes the events that wait in a watch, each as "TYPE name@resourceVersion".
func bufferedEvents(w watch.Interface) string {
	var events []string
	for range len(w.ResultChan()) {
		event := <-w.ResultChan()
		obj := event.Object.(client.Object)
		events = append(events, fmt.Sprintf("%s %s@%s", event.Type, obj.GetName(), obj.GetResourceVersion()))
	}
	return strings.Join(events, ", ")
}

// withAndWithoutGoTypes runs a test with client-go's scheme and with an empty one. The fake client
// stores typed objects in the first case, and unstructured ones in the second.
func withAndWithoutGoTypes(t *testing.T, test func(*testing.T, *runtime.Scheme)) {
	t.Run("typed", func(t *testing.T) { test(t, scheme.Scheme) })
	t.Run("unstructured", func(t *testing.T) { test(t, runtime.NewScheme()) })
}

// schemalessBuilder returns a builder whose client computes managedFields without client-go's
// OpenAPI schema, which is slow to parse.
func schemalessBuilder() *ClientBuilder {
	return NewClientBuilder().WithTypeConverters(managedfields.NewDeducedTypeConverter())
}

// customKindMapper maps customKind to the resource "mice".
func customKindMapper(scope meta.RESTScope) meta.RESTMapper {
	gv := schema.GroupVersion{Group: "example.com", Version: "v1"}
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.AddSpecific(gv.WithKind("Mouse"), gv.WithResource("mice"), gv.WithResource("mouse"), scope)
	return mapper
}

func newTracker() clienttesting.ObjectTracker {
	return clienttesting.NewObjectTracker(scheme.Scheme, scheme.Codecs.UniversalDecoder())
}
