// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/envelope"
	"github.com/wherry-dev/wherry/internal/kubejson"
	"github.com/wherry-dev/wherry/internal/rawjson"
)

// This file packs an object that has arrived as JSON without encoding it again, so that each read
// decodes the same text as the first decoding did. binary.go describes the result.

// These limit the JSON that is stored as sent, not counting the metadata.
const (
	// maxImplicit bounds the time of a read. A larger object of an implicit kind stays decoded.
	maxImplicit = 16 << 10

	// maxFasterThanCBOR applies if the program has asked for packing. A larger object has long strings
	// or long lists, and CBOR decodes both much faster, because it states their length in advance and
	// has no escapes.
	maxFasterThanCBOR = 4 << 10
)

// CanBeAsSent reports whether [AsSent] can pack objects of the Go type t, a pointer to a struct.
func CanBeAsSent(t reflect.Type) bool {
	if t == reflect.TypeFor[*unstructured.Unstructured]() {
		return true
	}
	hasProtobuf := t.Implements(reflect.TypeFor[envelope.Unmarshaler]())
	decodesItself := t.Implements(reflect.TypeFor[json.Unmarshaler]()) // its method may expect the metadata in the JSON
	return !hasProtobuf && !decodesItself && kubejson.IsFast(t) && metadataField(reflect.New(t.Elem())) != nil
}

// AsSent packs obj, which has been decoded from the JSON in data. The caller may have removed the
// managedFields of obj, but must not have changed anything else. The kind's Go type must satisfy
// [CanBeAsSent]. The result shares obj with the callers of Decoded.
//
// AsSent returns nil if the result would not decode to obj, or if it is better to leave obj decoded
// or to encode it with [Of].
func AsSent(kind *Kind, data []byte, obj runtime.Object) *Object {
	maxContent := maxFasterThanCBOR
	if kind.Implicit {
		maxContent = maxImplicit
	}
	members, ok := rawjson.ObjectOf(data)
	contentSize := len(data) - len(members.Get([]byte("metadata")))
	if !ok || contentSize > maxContent {
		return nil
	}

	// Copies of a decoded object share its text, whereas each decoding allocates all of it again. The
	// limit is lower than that of IsMostlyText, because escapes inflate the JSON of a text.
	if kind.Implicit && hasText(obj, len(data), len(data)/2) {
		return nil
	}

	var o *Object
	if u, isUnstructured := obj.(*unstructured.Unstructured); isUnstructured {
		o = unstructuredAsSent(kind, data, members, u)
	} else {
		o = typedAsSent(kind, len(data), contentSize, members, obj)
	}
	if o != nil {
		o.decoded.set(kind, obj)
	}
	return o
}

// typedAsSent implements AsSent for a struct. size is the length of its JSON, and contentSize the
// length without the metadata.
func typedAsSent(kind *Kind, size, contentSize int, members rawjson.Object, obj runtime.Object) *Object {
	meta := metadataField(reflect.ValueOf(obj))
	knownSize := sizeInJSON(obj, size) - sizeInJSON(meta, size)
	if lacksManyFields := knownSize < contentSize*2/3; lacksManyFields {
		return nil
	}

	// Protobuf would lose an empty map, for example.
	var roundTrip metav1.ObjectMeta
	metadata, err := meta.Marshal()
	if err != nil || roundTrip.Unmarshal(metadata) != nil || !reflect.DeepEqual(&roundTrip, meta) {
		return nil
	}

	return joinBinary(kind, metadata, jsonContent, joinMembers(without(members, "metadata"), contentSize))
}

// unstructuredAsSent implements AsSent for an unstructured object.
func unstructuredAsSent(kind *Kind, data []byte, members rawjson.Object, obj *unstructured.Unstructured) *Object {
	if _, hasFields, _ := unstructured.NestedFieldNoCopy(obj.Object, "metadata", "managedFields"); !hasFields {
		sent := members.Get([]byte("metadata"))
		fields, ok := rawjson.ObjectOf(sent)
		if !ok {
			return nil
		}
		if fields.Get([]byte("managedFields")) != nil { // the caller has removed them
			stripped := rawjson.Member{Name: []byte("metadata"), Value: joinMembers(without(fields, "managedFields"), len(sent))}
			data = joinMembers(append(without(members, "metadata"), stripped), len(data))
		}
	}

	forStore := metav1.ObjectMeta{
		Namespace:       obj.GetNamespace(),
		Name:            obj.GetName(),
		UID:             obj.GetUID(),
		ResourceVersion: obj.GetResourceVersion(),
		Labels:          obj.GetLabels(),
	}
	metadata, err := forStore.Marshal()
	if err != nil {
		return nil
	}
	return joinBinary(kind, metadata, wholeJSON, data)
}

// without removes the named member from members, in place.
func without(members []rawjson.Member, name string) []rawjson.Member {
	return slices.DeleteFunc(members, func(m rawjson.Member) bool { return string(m.Name) == name })
}

// joinMembers returns the JSON object with the given members, which is at most about size bytes long.
func joinMembers(members []rawjson.Member, size int) []byte {
	text := append(make([]byte, 0, size), '{')
	for i, member := range members {
		if i > 0 {
			text = append(text, ',')
		}
		text, _ = jsontext.AppendQuote(text, member.Name) // replaces invalid UTF-8, as a decoder would
		text = append(append(text, ':'), member.Value...)
	}
	return append(text, '}')
}
