// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"fmt"
	"reflect"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"
)

// An object whose Go type has no protobuf is stored like one in protobuf: its metadata is field 1, so that labels, UID and owners are read
// in the same way. The field cborContent has the rest as CBOR, which is decoded in half the time of JSON. No Kubernetes type has a
// field with that number.
const cborContent = 2000

// inBinary returns an object in that form, or nil unless it comes back from there without any difference.
func inBinary(kind *Kind, original runtime.Object) *Object {
	if kind == nil || reflect.TypeOf(original) != kind.Type || hasUnknownJSONDecoder(kind.Type) {
		return nil
	}

	// The metadata is encoded apart, in protobuf, so that it can be read without the rest.
	rest := reflect.New(kind.Type.Elem())
	rest.Elem().Set(reflect.ValueOf(original).Elem())
	meta := metadataField(rest)
	if meta == nil {
		return nil
	}
	metadata, metaErr := meta.Marshal()
	*meta = metav1.ObjectMeta{}
	content, err := direct.Marshal(rest.Interface())
	if err != nil || metaErr != nil {
		return nil
	}

	data := protowire.AppendBytes(protowire.AppendTag(nil, objectMetadata, protowire.BytesType), metadata)
	data = protowire.AppendBytes(protowire.AppendTag(data, cborContent, protowire.BytesType), content)
	binary := &Object{Kind: kind}
	if binary.Unmarshal(data) != nil {
		return nil
	}

	if back, _, err := binary.Decoded(); err != nil || !reflect.DeepEqual(back, original) {
		return nil
	}
	return binary
}

// metadataField returns the ObjectMeta that is a direct part of the struct behind a pointer, or nil.
func metadataField(pointer reflect.Value) *metav1.ObjectMeta {
	field, found := pointer.Type().Elem().FieldByName("ObjectMeta")
	if !found || len(field.Index) != 1 {
		return nil
	}
	meta, _ := reflect.TypeAssert[*metav1.ObjectMeta](pointer.Elem().Field(field.Index[0]).Addr())
	return meta
}

// splitBinary returns the two fields of data if it is in the binary form.
func splitBinary(data []byte) (metadata, content []byte, ok bool) {
	at, err := metadataIn(data, 0)
	if err != nil {
		return nil, nil, false
	}
	number, _, size := protowire.ConsumeTag(data[at.to:])
	if size < 0 || number != cborContent {
		return nil, nil, false
	}
	content, size = protowire.ConsumeBytes(data[at.to+size:])
	return at.of(data), content, size >= 0
}

func decodeBinary(metadata, content []byte, out runtime.Object) error {
	meta := metadataField(reflect.ValueOf(out))
	if meta == nil {
		return fmt.Errorf("%T has no ObjectMeta", out)
	}
	if err := direct.Unmarshal(content, out); err != nil {
		return err
	}
	return meta.Unmarshal(metadata)
}
