// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"runtime"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

const largeTextSize = 200_000

// compressPod packs and compresses p. It first gives the kind enough samples for a dictionary.
func compressPod(p *corev1.Pod) *Object {
	kind := &Kind{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("LargePod"), Type: podKind.Type}
	p.SetGroupVersionKind(kind.GroupVersionKind)
	o := must(Of(kind, p))
	for range 8 {
		o.Compressed()
	}
	return o.Compressed()
}

func TestMetadataOfALargeObjectIsReadWithoutDecompressing(t *testing.T) {
	large := pod("large")
	large.Status.Message = strings.Repeat("x", largeTextSize)
	o := compressPod(large)
	same(t, o, large)

	// Empty the pool of buffers, so that decompressing would have to allocate one.
	runtime.GC()
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	must(o.Metadata())
	o.GetOwnerReferences()
	runtime.ReadMemStats(&after)

	if got := after.TotalAlloc - before.TotalAlloc; got >= largeTextSize {
		t.Errorf("reading the metadata allocated %d bytes, want less than %d", got, largeTextSize)
	}
}

func TestLargeMetadataIsCompressed(t *testing.T) {
	large := pod("large")
	large.Annotations["a"] = strings.Repeat("x", largeTextSize)

	o := compressPod(large)

	same(t, o, large)
	if got, limit := len(o.data), largeTextSize/10; got >= limit {
		t.Errorf("the object takes %d bytes, want less than %d", got, limit)
	}
}
