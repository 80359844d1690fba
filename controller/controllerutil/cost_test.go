// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerutil

import (
	"context"
	"runtime"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

const largeValueSize = 100_000 // bytes

func largeConfigMap() *corev1.ConfigMap {
	return &corev1.ConfigMap{Data: map[string]string{"page": strings.Repeat("x", largeValueSize)}}
}

// To compare two objects, CreateOrPatch converts them to maps with splitStatus. That must not copy
// their strings, or large objects would be slow. The test counts bytes, which vary less than time.
func TestComparisonCopiesNoValue(t *testing.T) {
	configMap := largeConfigMap()
	const calls = 20 // averages out allocations that happen only once
	var before, after runtime.MemStats

	runtime.ReadMemStats(&before)
	for range calls {
		_, _, err := splitStatus(configMap)
		expect.ErrorIs(t, "splitStatus", err, nil)
	}
	runtime.ReadMemStats(&after)

	bytesPerCall := (after.TotalAlloc - before.TotalAlloc) / calls
	if bytesPerCall >= largeValueSize {
		t.Errorf("a call allocates %d bytes, want less than the value's %d", bytesPerCall, largeValueSize)
	}
}

// offlineClient always returns the same ConfigMap, and computes each patch without applying it.
type offlineClient struct {
	client.Client
	stored *corev1.ConfigMap
}

func (c offlineClient) Get(_ context.Context, _ client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
	c.stored.DeepCopyInto(obj.(*corev1.ConfigMap))
	return nil
}

func (offlineClient) Patch(_ context.Context, obj client.Object, patch client.Patch, _ ...client.PatchOption) error {
	_, err := patch.Data(obj)
	return err
}

// BenchmarkCreateOrPatch adds a small key to a large ConfigMap. The baseline, "by hand", makes the
// same patch without first checking whether anything has changed.
func BenchmarkCreateOrPatch(b *testing.B) {
	c := offlineClient{stored: largeConfigMap()}
	var configMap corev1.ConfigMap
	setTitle := func() error {
		configMap.Data["title"] = "new"
		return nil
	}

	b.Run("CreateOrPatch", func(b *testing.B) {
		for b.Loop() {
			if _, err := CreateOrPatch(b.Context(), c, &configMap, setTitle); err != nil {
				b.Fatal(err)
			}
		}
	})

	b.Run("by hand", func(b *testing.B) {
		for b.Loop() {
			c.stored.DeepCopyInto(&configMap)
			configMap.Data["title"] = "new"
			if err := c.Patch(b.Context(), &configMap, client.MergeFrom(c.stored)); err != nil {
				b.Fatal(err)
			}
		}
	})
}
