// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"slices"
	"sync"

	"github.com/klauspost/compress/s2"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// maxSample is the most that one object adds to a dictionary, so that a large one cannot fill it.
const maxSample = 8 << 10

// dictionaryKey names objects that resemble each other.
type dictionaryKey struct {
	kind schema.GroupVersionKind
	json bool
}

// dictionaries are made of the first objects of each kind, and shared by all caches of the process. They are never renewed,
// because every old one would stay in memory with its last object.
var dictionaries = struct {
	sync.Mutex
	samples  map[dictionaryKey][]byte
	complete map[dictionaryKey]*s2.Dict
}{samples: map[dictionaryKey][]byte{}, complete: map[dictionaryKey]*s2.Dict{}}

// dictionaryFor returns the dictionary of a kind. While there is none, it adds data to the samples and returns nil.
func dictionaryFor(key dictionaryKey, data []byte) *s2.Dict {
	d := &dictionaries
	d.Lock()
	defer d.Unlock()
	if d.complete[key] == nil {
		d.samples[key] = append(d.samples[key], data[:min(len(data), maxSample)]...)
		if len(d.samples[key]) > s2.MaxDictSize-maxSample {
			d.complete[key] = s2.MakeDict(d.samples[key], nil)
			delete(d.samples, key)
		}
	}
	return d.complete[key]
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Compressed returns an equal object that takes less memory, or else o itself: if Kind is not set, for the first objects of
// a kind, and for Secrets, which gain nothing and must not stay in a dictionary.
func (o *Object) Compressed() *Object {
	if o.Kind == nil || o.dictionary != nil || len(o.data) == 0 || o.Kind.GroupKind() == (schema.GroupKind{Kind: "Secret"}) {
		return o
	}
	plain := o.plainSize()
	dictionary := dictionaryFor(dictionaryKey{o.Kind.GroupVersionKind, o.isJSON()}, o.data[plain:])
	if dictionary == nil {
		return o
	}
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	if *buffer = dictionary.Encode(*buffer, o.data[plain:]); plain+len(*buffer) >= len(o.data) {
		return o
	}
	return &Object{
		Kind: o.Kind, namespace: o.namespace, name: o.name, version: o.version,
		data: slices.Concat(o.data[:plain], *buffer), plain: plain, dictionary: dictionary,
	}
}

// plainSize returns the length of the beginning that is left as it is. In protobuf it includes the UID and the labels, so that
// a selector need not expand the objects that it rejects.
func (o *Object) plainSize() int {
	meta, err := metadataIn(o.data, 0)
	if err != nil {
		return 1 // JSON, which is known by its first byte
	}
	size := meta.from
	_ = eachField(o.data, meta, func(number int, value span) bool { // Unmarshal has checked the fields
		if number == metaUID || number == metaLabels {
			size = value.to
		}
		return true
	})
	return size
}

// withFullData calls do with the object as it was sent. do must not change or keep data.
func (o *Object) withFullData(do func(data []byte) error) error {
	if o.dictionary == nil {
		return do(o.data)
	}
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	*buffer = append(slices.Grow((*buffer)[:0], o.Size()), o.data[:o.plain]...)
	rest, err := o.dictionary.Decode((*buffer)[o.plain:], o.data[o.plain:])
	if err != nil {
		return err
	}
	return do(append(*buffer, rest...)) // rest is in its place already
}

// Size returns the length of the object as it was sent.
func (o *Object) Size() int {
	if o.dictionary == nil {
		return len(o.data)
	}
	rest, _ := s2.DecodedLen(o.data[o.plain:]) // Encode has written it
	return o.plain + rest
}
