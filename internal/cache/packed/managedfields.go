// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"bytes"
	"encoding/json"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// SetManagedFields(nil) removes the managedFields in place. It exists for client-go v0.38, whose
// decoder calls it if rest.Config.DropManagedFields is set, and must only be called on an object
// that has just been filled and is not shared yet. Any other argument panics.
func (o *Object) SetManagedFields(entries []metav1.ManagedFieldsEntry) {
	if entries != nil || o.dictionary != nil {
		panic(isReadOnly)
	}
	// Leave a malformed object as it is, because decoding it reports the error.
	if stripped, err := o.DropManagedFields(); err == nil {
		o.data = stripped.data
	}
}

// DropManagedFields returns the object without its managedFields.
func (o *Object) DropManagedFields() (*Object, error) {
	out := &Object{Kind: o.Kind, namespace: o.namespace, name: o.name, version: o.version}
	drop := withoutManagedFields
	if o.isJSON() {
		drop = withoutManagedFieldsInJSON
	}
	return out, o.withFullData(func(data []byte) (err error) {
		out.data, err = drop(data)
		return err
	})
}

func withoutManagedFields(data []byte) ([]byte, error) {
	meta, err := metadataIn(data, 0)
	if err != nil {
		return nil, err
	}
	kept := make([]byte, 0, meta.to-meta.from)
	from := meta.from
	err = eachField(data, meta, func(number int, value span) bool {
		if number != metaManagedFields {
			kept = append(kept, data[from:value.to]...)
		}
		from = value.to
		return true
	})
	head := protowire.AppendVarint(protowire.AppendTag(nil, objectMetadata, protowire.BytesType), uint64(len(kept)))
	return slices.Concat(head, kept, data[meta.to:]), err
}

func withoutManagedFieldsInJSON(data []byte) ([]byte, error) {
	if !bytes.Contains(data, []byte(`"managedFields"`)) {
		return bytes.Clone(data), nil
	}

	var object, meta map[string]json.RawMessage
	if err := json.Unmarshal(data, &object); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(object["metadata"], &meta); err != nil {
		return nil, err
	}
	delete(meta, "managedFields")
	var err error
	if object["metadata"], err = json.Marshal(meta); err != nil {
		return nil, err
	}
	return json.Marshal(object)
}
