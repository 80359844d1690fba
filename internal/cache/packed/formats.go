// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unique"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"

	"github.com/wherry-dev/wherry/internal/envelope"
	"github.com/wherry-dev/wherry/internal/kubejson"
	"github.com/wherry-dev/wherry/internal/rawjson"
)

// The data of an Object always begins with its metadata as protobuf field 1, as that of a built-in
// kind does. So the same code reads the name, UID and labels of every object. The format says what
// follows the metadata.
type format uint8

const (
	// inProtobuf is followed by the object's other protobuf fields.
	inProtobuf format = iota

	// inJSON is followed by JSON, which is normally the text that the server has sent.
	//
	// That JSON lacks the metadata, unless Object.metadataInJSON is set. The flag is for objects whose
	// metadata protobuf might not hold exactly, such as unstructured ones. Field 1 then only repeats
	// what the store needs to find the object.
	inJSON

	// inCBOR is followed by CBOR, for a custom resource that has been encoded again.
	inCBOR
)

// decodeInto decodes data, the uncompressed data of o, into the empty object out.
func (o *Object) decodeInto(data []byte, out runtime.Object) error {
	if o.format == inProtobuf {
		message, ok := out.(envelope.Unmarshaler)
		if !ok {
			return fmt.Errorf("cannot decode a protobuf response into %T", out)
		}
		return message.Unmarshal(data)
	}

	metadata, content := split(data)
	unmarshal := decodeJSON
	if o.format == inCBOR {
		unmarshal = direct.Unmarshal
	}
	if err := unmarshal(content, out); err != nil || o.metadataInJSON {
		return err
	}
	return metadataField(reflect.ValueOf(out)).Unmarshal(metadata)
}

func decodeJSON(data []byte, out any) error {
	if u, ok := out.(*unstructured.Unstructured); ok {
		return kubejson.Unmarshal(data, &u.Object)
	}
	return kubejson.Unmarshal(data, out)
}

// Unmarshal fills an empty object from protobuf. It copies data. It checks only the outer
// structure; other errors are returned when the object is decoded.
func (o *Object) Unmarshal(data []byte) error {
	meta, err := metadataIn(data, 0)
	if err != nil {
		return err
	}
	err = eachField(data, meta, func(number int, at span) bool {
		switch value := at.of(data); number {
		case metaNamespace:
			o.namespace = unique.Make(string(value)).Value()
		case metaName:
			o.name = string(value)
		case metaVersion:
			o.version = string(value)
		}
		return true
	})
	if err != nil {
		return err
	}

	repeated := false // whether there is a second metadata field, which protobuf would merge with the first
	err = eachField(data, span{meta.to, len(data)}, func(number int, _ span) bool {
		repeated = repeated || number == objectMetadata
		return true
	})
	if repeated {
		return errNoMetadata
	}
	o.data = bytes.Clone(data)
	return err
}

// UnmarshalJSON fills an empty object from JSON. It copies data.
func (o *Object) UnmarshalJSON(data []byte) error {
	meta, err := metadataInJSON(data)
	if err != nil {
		return err
	}
	return o.fillWithWholeJSON(meta, data)
}

// OfValidJSON is like UnmarshalJSON, but faster, because it relies on the caller to have checked
// the syntax of data.
func OfValidJSON(kind *Kind, data []byte) (*Object, error) {
	meta, err := metadataInJSON(reduceToMetadata(data, "namespace", "name", "uid", "resourceVersion", "labels"))
	if err != nil {
		return nil, err
	}
	o := &Object{Kind: kind}
	return o, o.fillWithWholeJSON(meta, data)
}

// asSent packs obj without encoding it. sent is the JSON from which obj was decoded, and members are
// its parts. The result shares obj with the callers of Decoded. It is nil if it would not decode to
// obj.
func asSent(kind *Kind, obj runtime.Object, sent []byte, members rawjson.Object) *Object {
	if members == nil {
		return nil
	}

	o := &Object{Kind: kind}
	var err error
	if u, isUnstructured := obj.(*unstructured.Unstructured); isUnstructured {
		if _, hasFields, _ := unstructured.NestedFieldNoCopy(u.Object, "metadata", "managedFields"); !hasFields {
			sent = withoutManagedFieldsInJSON(sent, members)
		}
		err = o.fillWithWholeJSON(u, sent)
	} else {
		meta := metadataField(reflect.ValueOf(obj))
		err = o.fill(inJSON, meta, joinMembers(without(members, "metadata"), len(sent)))
		if err == nil && !o.hasMetadata(meta) {
			return nil // protobuf loses an empty map, for example
		}
	}
	if err != nil {
		return nil
	}
	o.decoded.set(kind, obj)
	return o
}

// Of packs obj by encoding it: in protobuf if its Go type has that, in CBOR if that changes nothing,
// and otherwise in JSON. The result is not compressed, and may not decode to exactly obj.
func Of(kind *Kind, obj runtime.Object) (*Object, error) {
	o := &Object{Kind: kind}
	if message, ok := obj.(interface{ Marshal() ([]byte, error) }); ok {
		data, err := message.Marshal()
		if err != nil {
			return nil, err
		}
		return o, o.Unmarshal(data)
	}

	if exact, err := asCBOR(kind, obj); err == nil && exact.decodesTo(obj) {
		return exact, nil
	}

	data, err := json.Marshal(obj)
	if err != nil {
		return nil, err
	}
	return o, o.UnmarshalJSON(data)
}

func asCBOR(kind *Kind, obj runtime.Object) (*Object, error) {
	if kind == nil || reflect.TypeOf(obj) != kind.Type || !traitsOf(kind.Type).fitsCBOR {
		return nil, errors.New("the Go type is not fit for CBOR")
	}

	// Leave the metadata out of the content. Use a shallow copy, so that obj stays intact.
	clone := reflect.New(kind.Type.Elem())
	clone.Elem().Set(reflect.ValueOf(obj).Elem())
	*metadataField(clone) = metav1.ObjectMeta{}
	content, err := direct.Marshal(clone.Interface())
	if err != nil {
		return nil, err
	}

	o := &Object{Kind: kind}
	return o, o.fill(inCBOR, metadataField(reflect.ValueOf(obj)), content)
}

// fillWithWholeJSON fills an empty object with data, which includes the metadata of m.
func (o *Object) fillWithWholeJSON(m metav1.Object, data []byte) error {
	o.metadataInJSON = true
	forStore := &metav1.ObjectMeta{
		Namespace:       m.GetNamespace(),
		Name:            m.GetName(),
		UID:             m.GetUID(),
		ResourceVersion: m.GetResourceVersion(),
		Labels:          m.GetLabels(),
	}
	return o.fill(inJSON, forStore, data)
}

// fill fills an empty object with meta and a copy of content.
func (o *Object) fill(f format, meta *metav1.ObjectMeta, content []byte) error {
	metadata, err := meta.Marshal()
	if err != nil {
		return err
	}
	o.namespace, o.name, o.version = unique.Make(meta.Namespace).Value(), strings.Clone(meta.Name), strings.Clone(meta.ResourceVersion)
	o.format, o.data = f, join(metadata, content)
	return nil
}

// join returns the data that consists of the given metadata and content.
func join(metadata, content []byte) []byte {
	var buffer [16]byte
	head := protowire.AppendVarint(protowire.AppendTag(buffer[:0], objectMetadata, protowire.BytesType), uint64(len(metadata)))
	return slices.Concat(head, metadata, content)
}

// split undoes join.
func split(data []byte) (metadata, content []byte) {
	at, _ := metadataIn(data, 0) // cannot fail for the data of a filled object
	return at.of(data), data[at.to:]
}

// decodesTo reports whether decoding o gives exactly obj.
func (o *Object) decodesTo(obj runtime.Object) bool {
	decoded, _, err := o.Decoded()
	return err == nil && reflect.DeepEqual(decoded, obj)
}

// hasMetadata reports whether decoding the metadata of o gives exactly want.
func (o *Object) hasMetadata(want *metav1.ObjectMeta) bool {
	got, err := o.Metadata()
	return err == nil && reflect.DeepEqual(got, want)
}

// metadataField returns the ObjectMeta field of the struct that pointer points to. It returns nil
// if there is none, if it is promoted from an embedded struct, or if it has another name in JSON.
func metadataField(pointer reflect.Value) *metav1.ObjectMeta {
	field, found := pointer.Type().Elem().FieldByName("ObjectMeta")
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	if !found || len(field.Index) != 1 || name != "metadata" {
		return nil
	}
	meta, _ := reflect.TypeAssert[*metav1.ObjectMeta](pointer.Elem().Field(field.Index[0]).Addr())
	return meta
}
