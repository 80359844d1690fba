// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// newKind returns a kind that has no dictionary yet.
func newKind(t *testing.T, example runtime.Object) *Kind {
	gvk := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: t.Name()}
	t.Cleanup(func() {
		for _, key := range []dictionaryKey{{gvk, true}, {gvk, false}} {
			delete(dictionaries.samples, key)
			delete(dictionaries.complete, key)
		}
	})
	return &Kind{GroupVersionKind: gvk, Type: reflect.TypeOf(example)}
}

// jsonOf returns an object with the metadata of a real cluster.
func jsonOf(name, fields string) []byte {
	return fmt.Appendf(nil, `{"metadata":%s,%s}`, must(json.Marshal(metadata(name))), fields)
}

func decodeAs(kind *Kind, data []byte) runtime.Object {
	obj := reflect.New(kind.Type.Elem()).Interface().(runtime.Object)
	must(obj, decodeJSON(data, obj)).GetObjectKind().SetGroupVersionKind(kind.GroupVersionKind)
	return obj
}

// packJSON packs an object by default. It returns nil if the object stays decoded.
func packJSON(kind *Kind, data []byte) *Object {
	o, _ := Choose(kind, Settings{}).Pack(decodeAs(kind, data), data).(*Object)
	return o
}

// fillDictionary packs objects with the given fields until the kind has a dictionary.
func fillDictionary(kind *Kind, fields string) {
	for i := range 200 {
		packJSON(kind, jsonOf(fmt.Sprint("sample", i), fields))
	}
}

func TestWhichKindsArePacked(t *testing.T) {
	secretKind := corev1.SchemeGroupVersion.WithKind("Secret")
	untypedType := reflect.TypeFor[*unstructured.Unstructured]()
	tests := map[string]struct {
		kind          *Kind
		settings      Settings
		want          Reason
		evenOnRequest bool
	}{
		"built-in":            {kind: podKind},
		"typed Secret":        {kind: &Kind{GroupVersionKind: secretKind, Type: reflect.TypeFor[*corev1.Secret]()}},
		"custom resource":     {kind: kindOf(&custom{})},
		"unstructured":        {kind: &Kind{GroupVersionKind: podKind.GroupVersionKind, Type: untypedType}},
		"custom in JSON":      {kind: kindOf(&custom{}), settings: Settings{ContentType: runtime.ContentTypeJSON}},
		"built-in in JSON":    {kind: podKind, settings: Settings{ContentType: runtime.ContentTypeJSON}, want: configInJSON},
		"turned off":          {kind: podKind, settings: Settings{Packed: new(false)}, want: turnedOff},
		"shared reads":        {kind: podKind, settings: Settings{SharedReads: true}, want: sharedReads},
		"transform":           {kind: podKind, settings: Settings{OwnTransform: true}, want: transformed},
		"unstructured Secret": {kind: &Kind{GroupVersionKind: secretKind, Type: untypedType}, want: secretData},
		"own decoder":         {kind: kindOf(&holder[jsonRetainer]{}), want: unusualType},
		"interface":           {kind: kindOf(&holder[any]{}), want: unusualType},
		"protobuf methods":    {kind: kindOf(&corev1.ConfigMap{}), want: unusualType},
		"own type for pods":   {kind: &Kind{GroupVersionKind: podKind.GroupVersionKind, Type: reflect.TypeFor[*custom]()}, want: unusualType},
		"own informer":        {kind: podKind, settings: Settings{OwnInformer: true}, want: ownInformer, evenOnRequest: true},
		"metadata":            {kind: kindOf(&metav1.PartialObjectMetadata{}), want: onlyMetadata, evenOnRequest: true},
	}
	for name, tc := range tests {
		expect.Equal(t, name+": reason", Choose(tc.kind, tc.settings).refusal, tc.want)

		tc.settings.Packed = new(true)
		expect.Equal(t, name+": packed on request", Choose(tc.kind, tc.settings).MayPack(), !tc.evenOnRequest)
	}
}

// Large objects are too slow to decode for each read, and text would no longer be shared by copies.
// A program that asks for packing gets them packed all the same.
func TestWhichObjectsArePacked(t *testing.T) {
	items := func(count int, item string) string { return `"value":[` + strings.Repeat(`"`+item+`",`, count) + `""]` }
	tests := map[string]struct {
		fields string
		want   []Reason
	}{
		"small":           {items(1, "item"), nil},
		"below the limit": {items(maxContent/len(`"item",`)-10, "item"), nil},
		"above the limit": {items(maxContent/len(`"item",`), "item"), []Reason{tooLarge}},
		"some text":       {items(1, strings.Repeat("x", 500)), nil},
		"escaped text":    {items(1, strings.Repeat(`\"word\": `, 1000)), []Reason{mostlyText}},
		"mostly text":     {items(1, strings.Repeat("x", 10_000)), []Reason{mostlyText}},
		"medium strings":  {items(50, strings.Repeat("x", 170)), []Reason{mostlyText}},
		"short strings":   {items(100, strings.Repeat("x", 80)), nil},
	}
	for name, tc := range tests {
		for _, example := range []runtime.Object{&holder[[]string]{}, &unstructured.Unstructured{}} {
			what, kind, data := fmt.Sprintf("%s as %T", name, example), newKind(t, example), jsonOf("a", tc.fields)
			byDefault, onRequest := Choose(kind, Settings{}), Choose(kind, Settings{Packed: new(true)})

			_, isPacked := byDefault.Pack(decodeAs(kind, data), data).(*Object)
			_, isPackedOnRequest := onRequest.Pack(decodeAs(kind, data), data).(*Object)

			expect.Equal(t, what+": packed", isPacked, tc.want == nil)
			expect.Equal(t, what+": reasons", byDefault.Reasons(), tc.want)
			expect.Equal(t, what+": packed on request", isPackedOnRequest, true)
		}
	}
}

// A kind in use takes the memory of both forms, which would be double for an incompressible object.
func TestIncompressibleObjectStaysDecoded(t *testing.T) {
	kind := newKind(t, &holder[[]byte]{})
	fillDictionary(kind, `"value":"AAAA"`)
	zeros, noise := make([]byte, 2000), make([]byte, 2000)
	must(rand.NewChaCha8([32]byte{}).Read(noise))

	for wantPacked, value := range map[bool][]byte{true: zeros, false: noise} {
		data := jsonOf("a", `"value":"`+base64.StdEncoding.EncodeToString(value)+`"`)

		stored := Choose(kind, Settings{}).Pack(decodeAs(kind, data), data)

		_, isPacked := stored.(*Object)
		expect.Equal(t, "packed", isPacked, wantPacked)
		if !isPacked {
			expect.Equal(t, "stored object", stored, decodeAs(kind, data))
		}
	}
}

// A dictionary takes about 100 kB, which a kind with a few objects would never win back.
func TestVersionsOfOneObjectMakeNoDictionary(t *testing.T) {
	kind := newKind(t, &holder[int]{})
	isCompressed := func() bool { return packJSON(kind, jsonOf("a", `"value":1`)).dictionary != nil }

	for range 500 {
		expect.Equal(t, "compressed while it is alone", isCompressed(), false)
	}
	fillDictionary(kind, `"value":1`)
	expect.Equal(t, "compressed among many", isCompressed(), true)
}

// A controller adds a status to each new object, so a dictionary without one would compress badly.
func TestDictionaryIncludesTheStatusOfNewObjects(t *testing.T) {
	var status []string
	for i := range 40 {
		status = append(status, fmt.Sprintf(`"%x"`, sha256.Sum256([]byte{byte(i)})))
	}
	created, reconciled := `"value":[]`, `"value":[`+strings.Join(status, ",")+`]`
	sizeAfter := func(versions ...string) (size int) {
		t.Run(fmt.Sprint(len(versions), " versions"), func(t *testing.T) {
			kind := newKind(t, &holder[[]string]{})
			for i := range 200 {
				for _, fields := range versions {
					size = len(must(OfValidJSON(kind, jsonOf(fmt.Sprint(i), fields))).Compressed().data)
				}
			}
		})
		return size
	}

	afterRestart, whileRunning := sizeAfter(reconciled), sizeAfter(created, reconciled)

	if limit := afterRestart * 5 / 4; whileRunning > limit {
		t.Errorf("an object that was created while the program ran takes %d bytes, want at most %d", whileRunning, limit)
	}
}

// Plain types are decoded straight from a pooled buffer, so no part of them may point into it.
func TestDecodedObjectKeepsNoPartOfItsBuffer(t *testing.T) {
	type rawValues struct {
		Extension runtime.RawExtension
		Message   json.RawMessage
		Text      string
	}
	fields := func(n int) string {
		return fmt.Sprintf(`"value":{"Extension":{"a": %d},"Message":[%[1]d],"Text":"%[1]d"}`, n)
	}
	kind := newKind(t, &holder[rawValues]{})
	fillDictionary(kind, fields(0))

	var first, second holder[rawValues]
	expect.ErrorIs(t, "DecodeInto", packJSON(kind, jsonOf("a", fields(1))).DecodeInto(&first), nil)
	expect.ErrorIs(t, "DecodeInto", packJSON(kind, jsonOf("b", fields(2))).DecodeInto(&second), nil)

	expect.Equal[runtime.Object](t, "first object", &first, decodeAs(kind, jsonOf("a", fields(1))))
}

// Whether or not packing was requested, a selector needs no decompression to judge an object.
func TestLabelsOfUndecodedJSONAreNotCompressed(t *testing.T) {
	kind := newKind(t, &unstructured.Unstructured{})
	fillDictionary(kind, `"value":1`)
	o := Choose(kind, Settings{Packed: new(true)}).Pack(must(OfValidJSON(kind, jsonOf("a", `"value":1`))), nil).(*Object)

	expect.Equal(t, "compressed", o.dictionary != nil, true)
	clear(o.data[o.plain+2:]) // everything compressed, apart from its length
	expect.Equal(t, "labels", o.GetLabels(), metadata("a").Labels)
}

// An unstructured object reads back exactly, and a selector needs no decompression to judge it.
func TestUnstructuredAsSent(t *testing.T) {
	const fields = `"spec":{"big":9007199254740993,"float":2.0,"null":null,"empty":{},"none":[],"text":"<\u00e9>"}`
	kind := newKind(t, &unstructured.Unstructured{})
	fillDictionary(kind, fields)

	for _, stripped := range []bool{false, true} {
		data := jsonOf("a", fields)
		want := decodeAs(kind, data).(*unstructured.Unstructured)
		if stripped {
			want.SetManagedFields(nil)
		}

		o := Choose(kind, Settings{}).Pack(want, data).(*Object)

		var got unstructured.Unstructured
		expect.ErrorIs(t, "DecodeInto", o.DecodeInto(&got), nil)
		expect.Equal(t, "object", &got, want)
		expect.Equal(t, "owners", o.GetOwnerReferences(), want.GetOwnerReferences())
		expect.Equal(t, "annotations", o.GetAnnotations(), want.GetAnnotations())
		expect.Equal(t, "generation", o.GetGeneration(), want.GetGeneration())
		expect.Equal(t, "managedFields", len(o.GetManagedFields()), len(want.GetManagedFields()))

		expect.Equal(t, "compressed", o.dictionary != nil, true)
		clear(o.data[o.plain+2:]) // everything compressed, apart from its length
		expect.Equal(t, "labels", o.GetLabels(), want.GetLabels())
		expect.Equal(t, "UID", o.GetUID(), want.GetUID())
	}
}

// ownTime inherits UnmarshalCBOR, which must not hide its own UnmarshalJSON.
type ownTime struct{ metav1.Time }

func (*ownTime) UnmarshalJSON([]byte) error { return nil }

func TestHasOwnDecoder(t *testing.T) {
	for example, want := range map[runtime.Object]bool{
		&custom{}:                      false,
		&holder[json.RawMessage]{}:     false,
		&holder[[]jsonRetainer]{}:      true,
		&holder[map[string]*ownTime]{}: true,
	} {
		expect.Equal(t, fmt.Sprintf("%T", example), traitsOf(reflect.TypeOf(example)).hasOwnDecoder, want)
	}
}
