// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envelope

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Kubernetes sends protobuf in an envelope: a prefix, the kind and the encoded object. Seal must
// write the same bytes as apimachinery's serializer, and Open must read them.
func TestEnvelopeIsThatOfAPIMachinery(t *testing.T) {
	kind := runtime.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}
	content := []byte("content")
	serializer := protobuf.NewSerializer(nil, nil)
	reference, err := runtime.Encode(serializer, &runtime.Unknown{TypeMeta: kind, Raw: content})
	if err != nil {
		t.Fatal(err)
	}

	sealed, err := Seal(kind.GroupVersionKind(), content)
	expect.ErrorIs(t, "Seal", err, nil)
	expect.Equal(t, "envelope", sealed, reference)

	gotKind, gotContent, err := Open(reference)
	expect.ErrorIs(t, "Open", err, nil)
	expect.Equal(t, "kind", gotKind, kind)
	expect.Equal(t, "content", gotContent, content)
}

func TestDamagedEnvelopeIsRefused(t *testing.T) {
	bodies := map[string]string{
		"empty":             "",
		"JSON":              "null",
		"invalid field tag": prefix + "\xff",
		"truncated content": prefix + "\x12\x02a",    // field 2 announces two bytes, but has one
		"invalid kind":      prefix + "\x0a\x01\xff", // field 1 holds a byte that is no valid message
	}
	for name, body := range bodies {
		if _, _, err := Open([]byte(body)); err == nil {
			t.Errorf("%s: Open(%q) succeeded, want an error", name, body)
		}
	}
}
