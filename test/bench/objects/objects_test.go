// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package objects_test checks that Wherry's cache returns the same CRDs and unstructured objects as
// controller-runtime's, from a real API server.
package objects_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/diff"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/client-go/rest"
	upstreamcache "sigs.k8s.io/controller-runtime/pkg/cache"
	upstreamlog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var (
	config *rest.Config
	scheme = runtime.NewScheme()
	live   client.Client // has no cache
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	upstreamlog.SetLogger(logr.Discard())
	os.Exit(harness.Run(m, &envtest.Environment{}, func(admin *rest.Config) (err error) {
		if err := apiextensionsv1.AddToScheme(scheme); err != nil {
			return err
		}
		config = admin
		live, err = client.New(config, client.Options{Scheme: scheme})
		return err
	}))
}

// schemas has the schemas of CRDs with everything that protobuf and JSON encode differently.
var schemas = map[string]string{
	"free": `{"type":"object","x-kubernetes-preserve-unknown-fields":true}`,
	"defaults": `{"type":"object","properties":{
		"text":{"type":"string","default":"<a & b> \u00e9","example":""},
		"zero":{"type":"integer","default":0,"minimum":0,"maximum":1e3,"multipleOf":1},
		"ratio":{"type":"number","default":0.5,"minimum":-0.25,"exclusiveMinimum":true},
		"off":{"type":"boolean","default":false},
		"list":{"type":"array","items":{"type":"string"},"default":[],"minItems":0},
		"map":{"type":"object","default":{},"additionalProperties":{"type":"string"}},
		"choice":{"type":"string","nullable":true,"enum":["","a",null]}}}`,
	"empties": `{"type":"object","required":[],"properties":{
		"none":{"type":"object","properties":{}},
		"open":{"type":"object","additionalProperties":true},
		"closed":{"type":"object","additionalProperties":false},
		"either":{"x-kubernetes-int-or-string":true,"anyOf":[{"type":"integer"},{"type":"string"}]},
		"nothing":{"type":"string","not":{},"allOf":[],"enum":[]}}}`,
	"rules": `{"type":"object","properties":{"spec":{"type":"object",
		"x-kubernetes-validations":[{"rule":"has(self.ports)","message":"a < b","reason":"FieldValueInvalid"}],
		"properties":{"ports":{"type":"array","x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":["name"],
			"items":{"type":"object","required":["name"],"properties":{"name":{"type":"string"}}}}}}}}`,
}

// specs has the specs of custom resources.
var specs = map[string]string{
	"numbers": `{"values":[0,1.0,1.5,1e3,-1,9007199254740993]}`,
	"empties": `{"null":null,"map":{},"list":[],"text":"","nulls":[null]}`,
	"escapes": `{"<\"key\">":"\\ \n \u2028 \ud83d\ude00 }"}`,
	"nested":  `{"kind":"Status","metadata":{"name":"inner","labels":{"a":"b"}}}`,
	"large":   `{"text":"` + strings.Repeat("x", 1<<20) + `"}`,
}

// create creates an object from its JSON.
func create(t *testing.T, format string, args ...any) *unstructured.Unstructured {
	t.Helper()
	obj := &unstructured.Unstructured{}
	harness.Must(t, utiljson.Unmarshal(fmt.Appendf(nil, format, args...), &obj.Object))
	harness.Must(t, live.Create(t.Context(), obj))
	return obj
}

// createCRD creates a CRD whose singular name and kind are name, and waits until it is served.
func createCRD(t *testing.T, name, schema string) *unstructured.Unstructured {
	t.Helper()
	crd := create(t, `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
		"metadata":{"name":"%[1]ss.example.com"},
		"spec":{"group":"example.com","scope":"Cluster","names":{"plural":"%[1]ss","kind":%[1]q,"listKind":"%[1]sList","shortNames":[]},
			"versions":[{"name":"v1","served":true,"storage":true,"subresources":{"status":{}},"schema":{"openAPIV3Schema":%s}}]}}`,
		name, schema)

	list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "example.com/v1", "kind": name + "List"}}
	harness.Eventually(t, name+" is served", func() error { return live.List(t.Context(), list) })
	return crd
}

// cachePair is a cache of each library.
type cachePair struct {
	ours     cache.Cache
	upstream upstreamcache.Cache
}

// startCaches runs both caches until the test ends.
func startCaches(t *testing.T, packed *bool) cachePair {
	ours, err := cache.New(config, cache.Options{Scheme: scheme, DefaultPacked: packed})
	harness.Must(t, err)
	upstream, err := upstreamcache.New(config, upstreamcache.Options{Scheme: scheme})
	harness.Must(t, err)

	for _, start := range []func(context.Context) error{ours.Start, upstream.Start} {
		ended := make(chan error, 1)
		go func() { ended <- start(t.Context()) }()
		t.Cleanup(func() { harness.Must(t, <-ended) })
	}
	if !ours.WaitForCacheSync(t.Context()) || !upstream.WaitForCacheSync(t.Context()) {
		t.Fatal("the caches did not start")
	}
	return cachePair{ours, upstream}
}

// compare waits until both caches have the same version of written, at least as new as written itself.
// It then checks that both return the same object, in the form of example.
func (c cachePair) compare(t *testing.T, written, example client.Object) {
	t.Helper()
	key := client.ObjectKeyFromObject(written)
	got, want := example.DeepCopyObject().(client.Object), example.DeepCopyObject().(client.Object)
	harness.Eventually(t, "both caches have "+key.Name, func() error {
		if err := errors.Join(c.ours.Get(t.Context(), key, got), c.upstream.Get(t.Context(), key, want)); err != nil {
			return err
		}
		if got.GetResourceVersion() != want.GetResourceVersion() || got.GetLabels()["step"] != written.GetLabels()["step"] {
			return fmt.Errorf("they have the versions %s and %s", got.GetResourceVersion(), want.GetResourceVersion())
		}
		return nil
	})

	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s as a %T (-controller-runtime +Wherry):\n%s", key.Name, got, diff.Diff(want, got))
	}
	gotJSON, gotErr := json.Marshal(got)
	wantJSON, wantErr := json.Marshal(want)
	harness.Must(t, gotErr, wantErr)
	if string(gotJSON) != string(wantJSON) {
		t.Errorf("%s as JSON: Wherry has\n%s\ncontroller-runtime has\n%s", key.Name, gotJSON, wantJSON)
	}
}

// compareListedAndWatched compares the objects after the caches' first list, and again after an event.
// It does so with each setting of DefaultPacked.
func compareListedAndWatched(t *testing.T, objects []*unstructured.Unstructured, example client.Object) {
	for name, packed := range map[string]*bool{"default": nil, "packed": new(true), "decoded": new(false)} {
		t.Run(name, func(t *testing.T) {
			caches := startCaches(t, packed)
			for _, obj := range objects {
				caches.compare(t, obj, example)
			}

			label := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"labels":{"step":%q}}}`, name))
			for _, obj := range objects {
				harness.Must(t, live.Patch(t.Context(), obj, label))
				caches.compare(t, obj, example)
			}
		})
	}
}

// unstructuredLike returns an empty object of obj's kind.
func unstructuredLike(obj *unstructured.Unstructured) client.Object {
	empty := &unstructured.Unstructured{}
	empty.SetGroupVersionKind(obj.GroupVersionKind())
	return empty
}

// Wherry gets typed CRDs as protobuf, and controller-runtime gets them as JSON. Both must read the same.
func TestCRDsEqualControllerRuntimes(t *testing.T) {
	var crds []*unstructured.Unstructured
	for name, schema := range schemas {
		crds = append(crds, createCRD(t, name+rand.String(5), schema))
	}

	t.Run("typed", func(t *testing.T) { compareListedAndWatched(t, crds, &apiextensionsv1.CustomResourceDefinition{}) })
	t.Run("unstructured", func(t *testing.T) { compareListedAndWatched(t, crds, unstructuredLike(crds[0])) })
}

// Unstructured objects are the same too, down to the Go types of their numbers.
func TestUnstructuredObjectsEqualControllerRuntimes(t *testing.T) {
	kind := "thing" + rand.String(5)
	createCRD(t, kind, schemas["free"])
	var objects []*unstructured.Unstructured
	for name, spec := range specs {
		objects = append(objects, create(t, `{"apiVersion":"example.com/v1","kind":%q,"metadata":{"name":%q},"spec":%s}`, kind, name, spec))
	}

	compareListedAndWatched(t, objects, unstructuredLike(objects[0]))
}
