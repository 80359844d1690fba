// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"context"
	"io"
	"sync"
	"weak"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// object is a decoded object with its encodings. Several lists and watches may use the same one, so nobody may change it.
type object struct {
	storage *Storage
	value   runtime.Object
	size    int // of the encoded value

	mu        sync.Mutex
	encodings []*encoding
}

var (
	_ runtime.CacheableObject   = (*object)(nil)
	_ metav1.ObjectMetaAccessor = (*object)(nil)
)

type encoding struct {
	id   runtime.Identifier
	once sync.Once
	data []byte
	err  error
}

// decodeVersion decodes a version and sets its revision to rev.
func (st *Storage) decodeVersion(ctx context.Context, v *version, rev int64) (*object, error) {
	data, _, err := st.fromStorage(ctx, v)
	if err != nil {
		return nil, err
	}
	value, err := st.decode(data, st.opts.NewFunc(), rev)
	return &object{storage: st, value: value, size: len(v.value)}, err
}

// decoded is a version's decoded object, which lists and watches share. The pointer is weak: the next garbage collection
// removes the object unless somebody is using it.
type decoded struct {
	mu     sync.Mutex
	object weak.Pointer[object]
}

// sharedObject returns the object in d. If it is not there, it is decoded from v and gets the revision rev.
func (st *Storage) sharedObject(ctx context.Context, d *decoded, v *version, rev int64) (*object, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if o := d.object.Value(); o != nil && o.storage == st {
		return o, nil
	}
	o, err := st.decodeVersion(ctx, v, rev)
	if err == nil {
		d.object = weak.Make(o)
		if st.store.opts.selfCheck {
			st.store.shared.add(v.key, o.value)
		}
	}
	return o, err
}

// recentObjects keeps the objects that were listed last, so that repeated lists need not decode them again.
type recentObjects struct {
	mu      sync.Mutex
	objects []*object
	bytes   int
}

func (r *recentObjects) add(o *object) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.objects = append(r.objects, o)
	for r.bytes += o.size; r.bytes > maxRecentBytes; r.objects = r.objects[1:] {
		r.bytes -= r.objects[0].size
		r.objects[0] = nil
	}
}

// CacheEncode writes the object in the format with the given id. It calls encode only once for each id.
func (o *object) CacheEncode(id runtime.Identifier, encode func(runtime.Object, io.Writer) error, w io.Writer) error {
	e := o.encoding(id)
	e.once.Do(func() {
		var buf bytes.Buffer
		e.err = encode(o.GetObject(), &buf)
		e.data = buf.Bytes()
	})
	if e.err != nil {
		return e.err
	}
	_, err := w.Write(e.data)
	return err
}

func (o *object) encoding(id runtime.Identifier) *encoding {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range o.encodings {
		if e.id == id {
			return e
		}
	}
	e := &encoding{id: id}
	o.encodings = append(o.encodings, e)
	return e
}

// GetObject returns a copy that the caller may change.
func (o *object) GetObject() runtime.Object { return o.value.DeepCopyObject() }

// DeepCopyObject returns a copy of the decoded object.
func (o *object) DeepCopyObject() runtime.Object { return o.value.DeepCopyObject() }

// GetObjectKind returns the kind of the shared object. The caller must not change it.
func (o *object) GetObjectKind() schema.ObjectKind { return o.value.GetObjectKind() }

// GetObjectMeta returns the metadata of the shared object, or nil if it has none. The caller must not change it.
func (o *object) GetObjectMeta() metav1.Object {
	m, err := meta.Accessor(o.value)
	if err != nil {
		return nil
	}
	return m
}
