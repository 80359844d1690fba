// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"reflect"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/packed"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// packs reports whether the objects of a scope are stored packed. By default they are if reads copy objects anyway and decoding
// an object costs about as much as copying it.
func (c *informerCache) packs(example runtime.Object, gvk schema.GroupVersionKind, sc *scope) bool {
	form := apiutil.FormOf(example)
	if form == apiutil.Metadata || c.newInformer != nil {
		return false
	}
	if sc.packed != nil {
		return *sc.packed
	}
	_, readsProtobuf := example.(interface{ Unmarshal([]byte) error })
	sendsProtobuf := apiutil.SpeaksProtobuf(gvk) && (c.config.ContentType == "" || c.config.ContentType == runtime.ContentTypeProtobuf)
	return form == apiutil.Typed && readsProtobuf && sendsProtobuf && !sc.share && !sc.hasOwnTransform()
}

// stripsManagedFields reports whether a transform is the one of TransformStripManagedFields, for which packed objects need
// not be decoded.
func stripsManagedFields(transform toolscache.TransformFunc) bool {
	return reflect.ValueOf(transform).Pointer() == reflect.ValueOf(stripManagedFields).Pointer()
}

// preparePacked is prepare for packed objects. If the transform returns another type, that is not packed.
func (lw *listWatch) preparePacked(in *packed.Object) (runtime.Object, error) {
	in.Kind = lw.packed
	if lw.onlyJSON { // unlike protobuf, that may not fit the Go type
		if _, _, err := in.Decoded(); err != nil {
			return nil, err
		}
	}
	switch {
	case lw.scope.transform == nil:
		return in.Compressed(), nil
	case stripsManagedFields(lw.scope.transform):
		return compressed(in.DropManagedFields())
	}
	obj := reflect.New(lw.packed.Type.Elem()).Interface().(runtime.Object)
	if err := in.DecodeInto(obj); err != nil {
		return nil, err
	}
	changed, err := lw.transform(obj)
	if err != nil {
		return nil, err
	}
	if reflect.TypeOf(changed) != lw.packed.Type {
		return storable(changed), nil
	}
	return compressed(packed.Of(lw.packed, storable(changed)))
}

func compressed(o *packed.Object, err error) (runtime.Object, error) {
	if err != nil {
		return nil, err
	}
	return o.Compressed(), nil
}

// unpacked returns a stored object decoded. The result is shared: it must not be changed.
func unpacked(stored any) (any, error) {
	if o, ok := stored.(*packed.Object); ok {
		obj, _, err := o.Decoded()
		return obj, err
	}
	if u, ok := stored.(*unreadable); ok {
		return nil, u.err
	}
	if b, ok := stored.(*boxed); ok {
		return b.value, nil
	}
	return stored, nil
}

// labelsOf returns the labels of a stored object for a selector to match.
func labelsOf(m metav1.Object) labels.Labels {
	if o, ok := m.(*packed.Object); ok {
		return o.Labels()
	}
	return labels.Set(m.GetLabels())
}

// labelOf returns a label of a stored object, empty if it has none of that key.
func labelOf(obj any, key string) string {
	if m, err := meta.Accessor(obj); err == nil {
		return labelsOf(m).Get(key)
	}
	return ""
}

// manyDecoded is the number of objects that reads without a copy may decode within maintenanceInterval. If there are more,
// the log recommends another setting.
const manyDecoded = 10_000

// decodeCounter counts the packed objects that reads without a copy had to decode. Such reads are meant to be cheap.
type decodeCounter struct {
	total  atomic.Uint64
	before uint64 // total at the latest call of tooMany
	logged bool
}

// tooMany reports whether many objects were decoded since the last call. It returns true only once.
func (d *decodeCounter) tooMany() bool {
	now := d.total.Load()
	many := now-d.before >= manyDecoded
	d.before = now
	if d.logged || !many {
		return false
	}
	d.logged = true
	return true
}
