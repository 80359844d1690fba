// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"
	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// FuzzProtobuf decodes invalid data. A packed object may return an error, in Unmarshal or when it is decoded. Otherwise the
// result must be the same as that of the Go type.
func FuzzProtobuf(f *testing.F) {
	whole := must(pod("p").Marshal())
	for _, seed := range [][]byte{whole, whole[:len(whole)-1], whole[:40], {}, {0x0a}, {0x0a, 0x00}, {0x0a, 0x7f}, {0x7b}, {0x12, 0x00},
		{0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01}, {0x0a, 0x02, 0x8a, 0x01}, {0x0a, 0x01, 0x0b}} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		checkDecoding(t, data, (*Object).Unmarshal, func(p *corev1.Pod) error { return p.Unmarshal(data) })
	})
}

// FuzzJSON is like FuzzProtobuf, for JSON.
func FuzzJSON(f *testing.F) {
	whole := must(json.Marshal(pod("p")))
	for _, seed := range []string{string(whole), string(whole[:len(whole)-1]), `{}`, `{"metadata":{}}`, `{"metadata":null}`, `{"metadata":1}`, `null`, `[]`, ``, ` {"metadata":{"name":"x"}}`,
		`{"metadata":{"managedFields":[{"fieldsV1":{},"manager":"x"}]}}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		checkDecoding(t, data, (*Object).UnmarshalJSON, func(p *corev1.Pod) error { return utiljson.Unmarshal(data, p) })
	})
}

func checkDecoding(t *testing.T, data []byte, fill func(*Object, []byte) error, decode func(*corev1.Pod) error) {
	for _, compress := range []bool{false, true} {
		o := &Object{Kind: podKind}
		if fill(o, data) != nil {
			return
		}
		isSound := hasSoundMapEntries(o)
		if compress {
			o = compressed(o)
		}
		want, got := &corev1.Pod{}, &corev1.Pod{}
		wantErr, err := decode(want), o.DecodeInto(got)
		want.SetGroupVersionKind(podKind.GroupVersionKind)
		if (err == nil) != (wantErr == nil) || err == nil && !apiequality.Semantic.DeepEqual(got, want) {
			t.Fatalf("%q: decoded %+v, %v; want %+v, %v", data, got, err, want, wantErr)
		}
		_, _, _ = o.Decoded()
		if less := (&Object{Kind: podKind}); err == nil && fill(less, data) == nil && isSound {
			less.SetManagedFields(nil)
			want.ManagedFields = nil
			err := less.DecodeInto(got)
			if less.metadataInJSON && !jsontext.Value(data).IsValid() {
				got.ManagedFields = nil // JSON with a duplicate name keeps them
			}
			if err != nil || !apiequality.Semantic.DeepEqual(got, want) {
				t.Fatalf("%q: without managedFields: %+v, %v; want %+v", data, got, err, want)
			}
		}
		accessors := reflect.ValueOf(o)
		for _, name := range []string{"GetUID", "GetLabels", "GetOwnerReferences", "GetAnnotations"} {
			accessors.MethodByName(name).Call(nil)
		}
		if err == nil && isSound && o.Labels().Has("app") != labels.Set(want.Labels).Has("app") {
			t.Fatalf("%q: Labels and the decoded object disagree on a label", data)
		}
	}
}

// hasSoundMapEntries reports whether each label and annotation of an uncompressed object ends within
// its entry. Kubernetes' decoder lets it run on into the next field, which may be the managedFields.
func hasSoundMapEntries(o *Object) bool {
	const metaAnnotations = 12
	sound := true
	o.eachMetadataField(func(number int, entry []byte) {
		if number == metaLabels || number == metaAnnotations {
			sound = sound && hasOnlyStrings(entry)
		}
	})
	return sound
}

// hasOnlyStrings reports whether a message consists of complete strings. Kubernetes' decoder reads
// a key or value as a string, whatever wire type its tag states.
func hasOnlyStrings(message []byte) bool {
	for len(message) > 0 {
		_, wireType, size := protowire.ConsumeField(message)
		if size < 0 || wireType != protowire.BytesType {
			return false
		}
		message = message[size:]
	}
	return true
}
