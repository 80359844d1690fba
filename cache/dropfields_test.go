// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	featuretesting "k8s.io/client-go/features/testing"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover rest.Config.DropManagedFields, which is new in client-go v0.38, so they run in
// ".ci/full next". Their server ignores the request to drop the fields, as older servers do.

// With the field and its feature gate, no object has managedFields, however it reaches the cache.
func TestConfigDropsManagedFields(t *testing.T) {
	checkManagedFields(t, dropSettings{field: true, gate: true}, 0)
}

// The field and the gate have no effect without each other, as in client-go.
func TestConfigKeepsManagedFields(t *testing.T) {
	t.Run("only the field", func(t *testing.T) { checkManagedFields(t, dropSettings{field: true}, 1) })
	t.Run("only the gate", func(t *testing.T) { checkManagedFields(t, dropSettings{gate: true}, 1) })
}

// Package keep decides by the managedFields of a live read which fields it may overwrite, so only the
// cache may ask the server to omit them.
func TestLiveReadsStillAskForManagedFields(t *testing.T) {
	setDropGate(t, true)
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		server.Put(configMap("a", "one"))
		config := server.Config()
		reflect.ValueOf(config).Elem().FieldByName("DropManagedFields").SetBool(true)
		r := startWithConfig(t, server, config, cache.Options{})
		live, err := client.New(config, client.Options{Mapper: server.Mapper()})
		r.must(err)

		r.must(r.cache.Get(t.Context(), key("a", "one"), &corev1.ConfigMap{}))
		r.must(live.Get(t.Context(), key("a", "one"), &corev1.ConfigMap{}))

		expect.Equal(t, "number of requests", len(server.Requests()), 2)
		for _, req := range server.Requests() {
			asksToDrop := strings.Contains(req.Header.Get("Accept"), "drop=metadata.managedFields")
			expect.Equal(t, req.String()+" asks to drop them", asksToDrop, req.Verb == servertest.Watch)
		}
	})
}

// setDropGate sets the feature gate of DropManagedFields, or skips the test if client-go lacks it.
func setDropGate(t *testing.T, enabled bool) {
	if _, exists := reflect.TypeFor[rest.Config]().FieldByName("DropManagedFields"); !exists {
		t.Skip("needs client-go v0.38: run it with .ci/next")
	}
	featuretesting.SetFeatureDuringTest(t, "ManagedFieldsOptOutClient", enabled)
}

type dropSettings struct{ field, gate bool }

// checkManagedFields checks how many managers a cached pod has, in every way of caching it.
func checkManagedFields(t *testing.T, settings dropSettings, wantManagers int) {
	setDropGate(t, settings.gate)

	type testCase struct {
		example     client.Object
		opts        cache.Options
		contentType string
		plainList   bool // the server refuses to stream the first list
	}
	cases := map[string]testCase{}
	for name, tc := range map[string]testCase{
		"packed protobuf":     {example: &corev1.Pod{}},
		"packed JSON":         {example: &corev1.Pod{}, opts: packAll, contentType: runtime.ContentTypeJSON},
		"decoded":             {example: &corev1.Pod{}, opts: cache.Options{DefaultPacked: new(false)}},
		"transformed":         {example: &corev1.Pod{}, opts: packAsProtobuf},
		"unstructured":        {example: &unstructured.Unstructured{}},
		"packed unstructured": {example: &unstructured.Unstructured{}, opts: packAll},
		"metadata":            {example: &metav1.PartialObjectMetadata{}},
	} {
		for _, tc.plainList = range []bool{false, true} {
			cases[fmt.Sprintf("%s, plain list %t", name, tc.plainList)] = tc
		}
	}

	runCases(t, cases, func(t *testing.T, tc testCase) {
		server := servertest.New()
		if tc.plainList {
			server.RefuseInitialEvents()
		}
		config := server.Config()
		config.Transport, config.ContentType = protobufServer{server}, tc.contentType
		reflect.ValueOf(config).Elem().FieldByName("DropManagedFields").SetBool(settings.field)
		r := startWithConfig(t, server, config, tc.opts)

		// The first Get starts the informer, so the second pod arrives in an event.
		for _, name := range []string{"listed", "watched"} {
			server.Put(&corev1.Pod{Namespace: "a", Name: name, ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "m"}}})
			synctest.Wait()
			pod := tc.example.DeepCopyObject().(client.Object)
			pod.GetObjectKind().SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))

			r.must(r.cache.Get(t.Context(), key("a", name), pod))

			expect.Equal(t, "managers of the "+name+" pod", len(pod.GetManagedFields()), wantManagers)
		}
	})
}
