// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	serializer "k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// Stored objects have the Go type that the scheme defines for their kind, or else are unstructured. They contain their kind.
// All are encoded to JSON and decoded once, so that tests get the same precision and nil values as from a server.

// toStored converts obj to a stored object. It does not change obj.
func (s *kinds) toStored(k *kind, obj runtime.Object) (client.Object, error) {
	data, err := json.Marshal(obj)
	if err != nil {
		return nil, err
	}
	return s.decode(k, data)
}

// newStored returns an empty object in stored form.
func (s *kinds) newStored(k *kind) (client.Object, error) {
	if !k.typed {
		u := &unstructured.Unstructured{Object: map[string]any{}}
		u.SetGroupVersionKind(k.gvk)
		return u, nil
	}
	made, err := s.scheme.New(k.gvk)
	if err != nil {
		return nil, err
	}
	obj, ok := made.(client.Object)
	if !ok {
		return nil, fmt.Errorf("%s: %T has no ObjectMeta", k.gvk, made)
	}
	obj.GetObjectKind().SetGroupVersionKind(k.gvk)
	return obj, nil
}

// decode converts JSON to a stored object.
func (s *kinds) decode(k *kind, data []byte) (client.Object, error) {
	obj, err := s.newStored(k)
	if err != nil {
		return nil, err
	}
	if u, ok := obj.(*unstructured.Unstructured); ok {
		err = decodeUntyped(data, u)
	} else {
		err = json.Unmarshal(data, obj)
	}
	if err != nil {
		return nil, err
	}
	obj.GetObjectKind().SetGroupVersionKind(k.gvk)
	return obj, nil
}

// decodeUntyped decodes an unstructured object. It only validates metadata, which has the same Go type in all
// kinds.
func decodeUntyped(data []byte, u *unstructured.Unstructured) error {
	if err := json.Unmarshal(data, &u.Object); err != nil {
		return err
	}
	metadata, err := json.Marshal(u.Object["metadata"])
	if err != nil {
		return err
	}
	return json.Unmarshal(metadata, &metav1.ObjectMeta{})
}

// checkFields returns an error for unknown and duplicate fields in data. Kinds without a Go type accept all
// fields.
func (s *kinds) checkFields(k *kind, data []byte) error {
	if !k.typed {
		return nil
	}
	obj, err := s.newStored(k)
	if err != nil {
		return err
	}
	strict := serializer.NewSerializerWithOptions(serializer.DefaultMetaFactory, s.scheme, s.scheme, serializer.SerializerOptions{Strict: true})
	_, _, err = strict.Decode(data, &k.gvk, obj)
	return err
}

// fill replaces the content of into with a stored object. As with a live client, only unstructured and metadata
// objects then have a TypeMeta.
func (s *kinds) fill(k *kind, stored client.Object, into runtime.Object) error {
	switch apiutil.FormOf(into) {
	case apiutil.Unstructured:
		return fillUnstructured(k, stored, into.(runtime.Unstructured))
	case apiutil.Metadata:
		*into.(*metav1.PartialObjectMetadata) = *metadataOf(k, stored)
		return nil
	}
	target := reflect.ValueOf(into).Elem()
	if reflect.TypeOf(stored) == reflect.TypeOf(into) {
		target.Set(reflect.ValueOf(stored.DeepCopyObject()).Elem())
	} else {
		data, err := json.Marshal(stored)
		if err != nil {
			return err
		}
		target.SetZero()
		if err := json.Unmarshal(data, into); err != nil {
			return err
		}
	}
	into.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{})
	return nil
}

// fillUnstructured is fill for Unstructured and for types that embed it. Such a type may have a decoder of its own, and fields
// that must not be cleared.
func fillUnstructured(k *kind, stored client.Object, into runtime.Unstructured) error {
	content, err := toMap(k, stored)
	if err != nil {
		return err
	}
	into.SetUnstructuredContent(content)
	if _, plain := into.(*unstructured.Unstructured); plain {
		return nil
	}
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// metadataOf returns the metadata of a stored object.
func metadataOf(k *kind, stored client.Object) *metav1.PartialObjectMetadata {
	m := meta.AsPartialObjectMetadata(stored).DeepCopy()
	m.SetGroupVersionKind(k.gvk)
	return m
}

// toMap returns the JSON content of a stored object. It uses the type's JSON encoding, as a request does.
func toMap(k *kind, stored client.Object) (map[string]any, error) {
	data, err := json.Marshal(stored)
	if err != nil {
		return nil, err
	}
	var content map[string]any
	if err := json.Unmarshal(data, &content); err != nil {
		return nil, err
	}
	content["apiVersion"], content["kind"] = k.gvk.ToAPIVersionAndKind()
	return content, nil
}

const statusField = "status"

// withPart returns a copy of obj with the spec or status of from, or without it if from is nil. A part is found by its name in JSON,
// wherever the Go type keeps it.
func (s *kinds) withPart(k *kind, obj, from client.Object, part string) (client.Object, error) {
	content, err := toMap(k, obj)
	if err != nil {
		return nil, err
	}
	delete(content, part)
	if from != nil {
		other, err := toMap(k, from)
		if err != nil {
			return nil, err
		}
		if value, ok := other[part]; ok {
			content[part] = value
		}
	}
	return s.toStored(k, &unstructured.Unstructured{Object: content})
}
