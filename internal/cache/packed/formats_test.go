// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A Go type without a protobuf encoding is packed in CBOR if that loses nothing, and in JSON
// otherwise.

// custom is a custom resource with typical fields.
type custom struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Pod               corev1.PodSpec        `json:"pod"`
	Every             metav1.Duration       `json:"every"`
	Big               int64                 `json:"big"`
	Conditions        []metav1.Condition    `json:"conditions,omitempty"`
	Raw               *runtime.RawExtension `json:"raw,omitempty"`
	Empty             []string              `json:"empty,omitempty"`
}

func (c *custom) DeepCopyObject() runtime.Object { return c }

// Of uses CBOR only if decoding reproduces the object exactly.
func TestCBOR(t *testing.T) {
	const metadataJSON = `{"name":"a","uid":"u","labels":{"l":"v"},"creationTimestamp":"2026-01-01T00:00:00Z"}`
	kind := kindOf(&custom{})
	kind.GroupVersionKind = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Custom"}
	tests := map[string]struct {
		fields   string
		wantCBOR bool
	}{
		"duration, and integer too large for a float64": {
			fields:   `"big":9007199254740993,"every":"1h"`,
			wantCBOR: true,
		},
		"Quantity and IntOrString": {
			fields: `"pod":{"containers":[{"name":"a","resources":{"limits":{"cpu":"500m"}},` +
				`"livenessProbe":{"httpGet":{"port":"web"}}}]}`,
			wantCBOR: true,
		},
		"condition with a time": {
			fields:   `"conditions":[{"type":"Ready","status":"True","lastTransitionTime":"2026-01-01T00:00:00Z"}]`,
			wantCBOR: true,
		},
		"RawExtension, whose bytes would change": {fields: `"raw":{"a":[1,"b"]}`},
		"empty slice, which would become nil":    {fields: `"empty":[]`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			original := &custom{}
			text := `{"metadata":` + metadataJSON + `,` + tc.fields + `}`
			if err := json.Unmarshal([]byte(text), original); err != nil {
				t.Fatal(err)
			}
			original.SetGroupVersionKind(kind.GroupVersionKind)

			packed := must(Of(kind, original))

			expect.Equal(t, "packed in CBOR", packed.format == inCBOR, tc.wantCBOR)
			if !tc.wantCBOR {
				return
			}
			decoded := &custom{}
			expect.ErrorIs(t, "DecodeInto", packed.DecodeInto(decoded), nil)
			if !reflect.DeepEqual(decoded, original) {
				t.Errorf("decoded %+v, want %+v", decoded, original)
			}
			expect.Equal(t, "GetUID", packed.GetUID(), "u")
			expect.Equal(t, "Labels.Get", packed.Labels().Get("l"), "v")
			expect.Equal(t, "GetLabels", packed.GetLabels(), original.Labels)
		})
	}
}

func kindOf(obj runtime.Object) *Kind { return &Kind{Type: reflect.TypeOf(obj)} }

// holder is a custom resource with one field of type T.
type holder[T any] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Value             T `json:"value,omitempty"`
}

func (h *holder[T]) DeepCopyObject() runtime.Object { return h }

// jsonRetainer has a decoder only for JSON, which keeps its argument instead of copying it.
type jsonRetainer struct{ data []byte }

func (r *jsonRetainer) UnmarshalJSON(data []byte) error {
	r.data = data
	return nil
}

// readsCBOR has decoders for both JSON and CBOR.
type readsCBOR struct{}

func (*readsCBOR) UnmarshalJSON([]byte) error { return nil }
func (*readsCBOR) UnmarshalCBOR([]byte) error { return nil }

type tree struct{ Children []tree }

// A type needs JSON if it contains a custom decoder only for JSON, or if ObjectMeta is not one of
// its direct fields.
func TestWhichTypesArePackedAsJSON(t *testing.T) {
	tests := map[string]struct {
		obj      runtime.Object
		wantJSON bool
	}{
		"recursive type":          {obj: &holder[tree]{}},
		"JSON and CBOR decoders":  {obj: &holder[*readsCBOR]{}},
		"JSON decoder in a slice": {obj: &holder[[]jsonRetainer]{}, wantJSON: true},
		"JSON decoder in a map":   {obj: &holder[map[string]jsonRetainer]{}, wantJSON: true},
		"promoted ObjectMeta":     {obj: &struct{ custom }{}, wantJSON: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			tc.obj.(metav1.Object).SetName("stored-once")

			packed := must(Of(kindOf(tc.obj), tc.obj))

			same(t, packed, tc.obj) // compares the decoded object and all getters
			expect.Equal(t, "packed as JSON", packed.format == inJSON, tc.wantJSON)
			_, content := split(packed.data)
			expect.Equal(t, "the content repeats the name", strings.Contains(string(content), "stored-once"), tc.wantJSON)

			mismatched := must(Of(podKind, tc.obj))
			expect.Equal(t, "packed as JSON under another type's Kind", mismatched.format == inJSON, true)
		})
	}
}

func TestBuiltInTypeIsPackedAsProtobuf(t *testing.T) {
	protobufSize := pod("p").Size()

	packed := must(Of(podKind, pod("p")))

	expect.Equal(t, "size of the packed pod", packed.Size(), protobufSize)
}

// inputRetainer keeps the input of both its JSON and its protobuf decoder in Value.data.
type inputRetainer struct{ holder[jsonRetainer] }

func (r *inputRetainer) Unmarshal(data []byte) error { return r.Value.UnmarshalJSON(data) }

// A user's decoder may keep its input and modify it later. That must not damage the cached bytes.
func TestUnknownDecoderGetsACopy(t *testing.T) {
	const emptyMetadata = "\x0a\x00"
	for name, packed := range map[string]*Object{
		"JSON":     {format: inJSON, metadataInJSON: true, data: []byte(emptyMetadata + `{"value":1}`)},
		"protobuf": {format: inProtobuf, data: []byte(emptyMetadata)},
	} {
		t.Run(name, func(t *testing.T) {
			decoded, data := &inputRetainer{}, string(packed.data)
			packed.Kind = kindOf(decoded)
			expect.ErrorIs(t, "DecodeInto", packed.DecodeInto(decoded), nil)
			expect.Equal(t, "the decoder has kept its input", len(decoded.Value.data) > 0, true)

			clear(decoded.Value.data)

			expect.Equal(t, "packed data", string(packed.data), data)
		})
	}
}
