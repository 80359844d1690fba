// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// These tests count bytes and allocations, which vary less than time.

// liveBytes returns the size of the reachable objects on the heap.
func liveBytes() float64 {
	runtime.GC()
	runtime.GC() // a sync.Pool is emptied by the second collection

	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// decodingClient gives each ConfigMap its own copy of the texts, as decoding a response does. The
// fake client's results share them with its store.
type decodingClient struct{ client.Client }

func (c decodingClient) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	defer cloneTexts(obj)
	return c.Client.Get(ctx, key, obj, opts...)
}

func (c decodingClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	defer cloneTexts(obj)
	return c.Client.Patch(ctx, obj, patch, opts...)
}

func cloneTexts(obj client.Object) {
	if configMap, ok := obj.(*corev1.ConfigMap); ok {
		for name, text := range configMap.Data {
			configMap.Data[name] = strings.Clone(text)
		}
	}
}

// An operator copies one large text into many ConfigMaps. Apply must fill each of them with the
// server's response, but needs no further copy.
func TestApplyHoldsOneCopyOfEachConfigMap(t *testing.T) {
	const count, size = 30, 100_000
	text := strings.Repeat("x", size)

	rules := map[string]keep.Rule{"no rule": keeptest.NoRule, "Retain": keep.Retain, "Replace": keep.Replace, "Once": keep.Once}
	for name, rule := range rules {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.Client = decodingClient{f.Client}
			f.Cache = f.Client
			newChildren := func() (children []client.Object) {
				for i := range count {
					children = append(children, keep.With(keeptest.ConfigMapWithText(fmt.Sprint("copy-", i), text), rule))
				}
				return children
			}
			f.MustApply(newChildren()...)
			before := liveBytes()

			// Apply lists the children for pruning after it has applied the last one.
			var during float64
			f.BeforeNext("list ConfigMap", func() { during = liveBytes() })
			f.MustApply(newChildren()...)

			if copies := (during - before) / (count * size); copies < 0.9 || copies > 1.3 {
				t.Errorf("Apply holds %.2f copies of each ConfigMap, want 0.9 to 1.3", copies)
			}
		})
	}
}

// unchangedClient acts like the manager's client for an unchanged ConfigMap: a read shares the
// strings of the cache, and an apply is skipped.
type unchangedClient struct {
	noPatchClient
	cached *corev1.ConfigMap
}

func (c unchangedClient) Get(_ context.Context, _ client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
	c.cached.DeepCopyInto(obj.(*corev1.ConfigMap))
	return nil
}

func (unchangedClient) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return nil
}

func TestUnchangedConfigMapIsNotCopied(t *testing.T) {
	const calls, size = 10, 900_000
	text := strings.Repeat("x", size)
	server, site := keeptest.NewSite()
	stored := keeptest.ConfigMapWithText("rules", text)
	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), server, site, stored))
	c := unchangedClient{noPatchClient{server}, stored}
	var before, after runtime.MemStats

	runtime.ReadMemStats(&before)
	for range calls {
		keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site, keeptest.ConfigMapWithText("rules", text)))
	}
	runtime.ReadMemStats(&after)

	if perCall := (after.TotalAlloc - before.TotalAlloc) / calls; perCall > size/10 {
		t.Errorf("a call allocates %d bytes, want at most a tenth of the text's %d", perCall, size)
	}
}
