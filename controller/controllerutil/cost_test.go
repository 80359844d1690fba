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

const largeValueSize = 100_000

func largeConfigMap() *corev1.ConfigMap {
	return &corev1.ConfigMap{Data: map[string]string{"page": strings.Repeat("x", largeValueSize)}}
}

// TestComparisonCopiesNoValue counts bytes instead of time. BenchmarkCreateOrPatch has the time.
func TestComparisonCopiesNoValue(t *testing.T) {
	configMap := largeConfigMap()
	const calls = 20
	var before, after runtime.MemStats

	runtime.ReadMemStats(&before)
	for range calls {
		_, _, err := splitStatus(configMap)
		expect.ErrorIs(t, "splitStatus", err, nil)
	}
	runtime.ReadMemStats(&after)

	if got := (after.TotalAlloc - before.TotalAlloc) / calls; got >= largeValueSize {
		t.Errorf("a call allocates %d bytes, want less than the %d of the value", got, largeValueSize)
	}
}

// localClient has one ConfigMap, and computes each patch without sending it.
type localClient struct {
	client.Client
	stored *corev1.ConfigMap
}

func (c localClient) Get(_ context.Context, _ client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
	c.stored.DeepCopyInto(obj.(*corev1.ConfigMap))
	return nil
}

func (c localClient) Patch(_ context.Context, obj client.Object, patch client.Patch, _ ...client.PatchOption) error {
	_, err := patch.Data(obj)
	return err
}

// BenchmarkCreateOrPatch changes a small key of a large ConfigMap, beside a patch by hand.
func BenchmarkCreateOrPatch(b *testing.B) {
	c := localClient{stored: largeConfigMap()}
	var obj corev1.ConfigMap
	change := func() error {
		obj.Data["title"] = "new"
		return nil
	}

	b.Run("CreateOrPatch", func(b *testing.B) {
		for b.Loop() {
			if _, err := CreateOrPatch(b.Context(), c, &obj, change); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("by hand", func(b *testing.B) {
		for b.Loop() {
			c.stored.DeepCopyInto(&obj)
			obj.Data["title"] = "new"
			if err := c.Patch(b.Context(), &obj, client.MergeFrom(c.stored)); err != nil {
				b.Fatal(err)
			}
		}
	})
}
