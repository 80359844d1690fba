// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// A transform changes objects before the cache stores them. These tests use transforms that change
// what the cache itself relies on. They run against an in-memory server, with a fake clock.

// If a transform returns another Go type, events still arrive. A Get fails, and names that type.
func TestTransformToAnotherType(t *testing.T) {
	toMetadata := func(in any) (any, error) {
		if obj, ok := in.(*corev1.ConfigMap); ok {
			return &metav1.PartialObjectMetadata{ObjectMeta: obj.ObjectMeta}, nil
		}
		return in, nil
	}
	options := map[string]cache.Options{
		"default":     {},
		"packed":      {DefaultPacked: new(true)},
		"NewInformer": {NewInformer: toolscache.NewSharedIndexInformer},
	}
	runCases(t, options, func(t *testing.T, opts cache.Options) {
		opts.DefaultTransform = toMetadata
		r := start(t, opts, configMap("a", "old"))
		events := r.recordEvents(&corev1.ConfigMap{})

		r.server.Put(configMap("a", "old", data("k", "v")))
		r.server.Remove("configmaps", "a", "old")
		r.server.Put(configMap("a", "new"))

		r.wantEvents(events, "initial old", "update old", "delete old", "add new")
		r.wantErrors("as *v1.PartialObjectMetadata", r.tryGet("a", "new"))
	})
}

// Deletions must be noticed even if the transform drops the resourceVersion and the UID.
func TestTransformThatDropsTheVersion(t *testing.T) {
	keepNameAndLabels := func(in any) (any, error) {
		obj := in.(*corev1.ConfigMap)
		kept := metav1.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name, Labels: obj.Labels}
		return &corev1.ConfigMap{ObjectMeta: kept}, nil
	}
	runWithAndWithout(t, "packing", func(t *testing.T, packed bool) {
		opts := cache.Options{DefaultPacked: &packed, DefaultTransform: keepNameAndLabels}
		r := start(t, opts, configMap("a", "ours"))
		r.fillCache()
		r.server.Put(configMap("a", "theirs"))
		time.Sleep(5 * time.Second)

		// The client sees its own deletion while the watch is paused.
		r.server.Hold("configmaps")
		r.mustDelete(cm("a", "ours"))
		r.wantMissing("a", "ours")

		// An interrupted watch resumes at the right version, and so delivers both deletions.
		r.server.Remove("configmaps", "a", "theirs")
		r.server.Cut("configmaps")
		r.server.Release("configmaps")
		time.Sleep(5 * time.Second)
		r.wantListed(nil, client.DisableReadYourWritesConsistency)
	})
}

// While the watch is late, a List asks the server for the client's own writes. That request must
// not select by a label that only the transform adds.
func TestTransformThatAddsALabel(t *testing.T) {
	runForEachForm(t, func(t *testing.T, form apiutil.Form) {
		opts := cache.Options{DefaultTransform: func(in any) (any, error) {
			obj := in.(*corev1.ConfigMap)
			obj.Labels = obj.Data
			return obj, nil
		}}
		r := startWithoutEvents(t, opts, configMap("a", "m"))

		r.mustPatch(newObject(form, "a", "m"), `{"data":{"x":"1"}}`)

		r.wantListed([]string{"a/m"}, client.MatchingLabels{"x": "1"})
	})
}
