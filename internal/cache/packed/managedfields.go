// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/rawjson"
)

// SetManagedFields(nil) removes the managedFields in place, without decoding the object. The cache
// calls it for TransformStripManagedFields, and client-go's decoder for
// rest.Config.DropManagedFields. It must only be called on an object that has just been filled and
// is not shared yet. Any other argument panics.
func (o *Object) SetManagedFields(entries []metav1.ManagedFieldsEntry) {
	if entries != nil || o.dictionary != nil {
		panic(isReadOnly)
	}

	metadata, content := split(o.data)
	if o.metadataInJSON {
		members, _ := rawjson.ObjectOf(content)
		o.data = join(metadata, withoutManagedFieldsInJSON(content, members))
	} else {
		o.data = join(withoutManagedFields(metadata), content)
	}
}

// withoutManagedFields returns metadata in protobuf without that field.
func withoutManagedFields(metadata []byte) []byte {
	kept, from := make([]byte, 0, len(metadata)), 0
	// eachField cannot fail, because Unmarshal has validated the fields.
	_ = eachField(metadata, span{0, len(metadata)}, func(number int, value span) bool {
		if number != metaManagedFields {
			kept = append(kept, metadata[from:value.to]...)
		}
		from = value.to
		return true
	})
	return kept
}

// withoutManagedFieldsInJSON returns the object in data without that field. members are the parts
// of data, and may be modified. An object with a duplicate name, which no API server sends, is
// returned unchanged.
func withoutManagedFieldsInJSON(data []byte, members rawjson.Object) []byte {
	metadata := members.Get([]byte("metadata"))
	fields, _ := rawjson.ObjectOf(metadata)
	if fields.Get([]byte("managedFields")) == nil {
		return data
	}

	stripped := rawjson.Member{Name: []byte("metadata"), Value: joinMembers(without(fields, "managedFields"), len(metadata))}
	return joinMembers(append(without(members, "metadata"), stripped), len(data))
}
