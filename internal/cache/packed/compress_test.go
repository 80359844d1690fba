// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"fmt"
	"runtime/debug"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// sizeAfterFirstObjects returns the compressed size of a small pod, in a kind whose dictionary is
// built from pods that have a message of the given length.
func sizeAfterFirstObjects(messageSize int) int {
	kind := &Kind{GroupVersionKind: corev1.SchemeGroupVersion.WithKind(fmt.Sprint("First", messageSize)), Type: podKind.Type}
	first := pod("first")
	first.Status.Message = strings.Repeat("x", messageSize)
	compressed(must(Of(kind, first)))

	return len(must(Of(kind, pod("small"))).Compressed().data)
}

// The metadata of a large object stays uncompressed, but must still enter the dictionary, because
// the small objects of the kind consist mostly of metadata.
func TestSmallObjectsShrinkAfterLargeOnes(t *testing.T) {
	afterSmall := sizeAfterFirstObjects(0)
	afterLarge := sizeAfterFirstObjects(largeTextSize)

	if limit := afterSmall * 3 / 2; afterLarge > limit {
		t.Errorf("after large objects, a small one takes %d bytes, want at most %d", afterLarge, limit)
	}
}

// The cache decodes a custom resource to check it before compressing it. Its handlers must not
// decode it again.
func TestCompressingKeepsTheDecodedObject(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a garbage collection drops decoded objects
	o := sent(podKind, pod("p"), false)
	_, _, err := o.Decoded()
	expect.ErrorIs(t, "the first decoding", err, nil)

	smaller := compressed(o)
	_, decodedAgain, err := smaller.Decoded()

	expect.ErrorIs(t, "the second decoding", err, nil)
	expect.Equal(t, "the object is compressed", smaller != o, true)
	expect.Equal(t, "the object is decoded again", decodedAgain, false)
}
