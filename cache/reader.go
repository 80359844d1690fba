// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"
	"reflect"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/packed"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// CacheReader reads the objects of one kind from the Indexer of an informer. It neither waits nor sends requests, so a read
// does not show own writes whose events have not arrived.
type CacheReader struct {
	// indexer holds the objects.
	indexer *indexer

	// groupVersionKind is the kind of every object in the indexer.
	groupVersionKind schema.GroupVersionKind

	// namespaced says whether the kind is namespaced. For other kinds, reads ignore the namespace.
	namespaced bool

	// disableDeepCopy makes reads return shared objects unless an option of the call says otherwise.
	disableDeepCopy bool

	// decoded counts the packed objects that reads without a copy had to decode.
	decoded *decodeCounter
}

var _ client.Reader = (*CacheReader)(nil)

// Get copies the object under key into out, or fails with a NotFound error.
func (r *CacheReader) Get(_ context.Context, key client.ObjectKey, out client.Object, opts ...client.GetOption) error {
	var o client.GetOptions
	o.ApplyOptions(opts)
	obj, _, err := r.indexer.GetByKey(r.storeKey(key))
	if err != nil {
		return err
	}
	return r.copyOut(obj, key, out, o.UnsafeDisableDeepCopy)
}

// List makes the objects that opts select the items of out, in the order of the server: by namespace and name.
func (r *CacheReader) List(_ context.Context, out client.ObjectList, opts ...client.ListOption) error {
	var o client.ListOptions
	o.ApplyOptions(opts)
	q, err := r.query(&o, apiutil.FormOf(out))
	if err != nil {
		return err
	}
	found, err := r.indexer.find(q)
	if err != nil {
		return err
	}
	return r.copyListOut(r.markShared(found, o.UnsafeDisableDeepCopy), q, out)
}

// storeKey returns the key of an object in the indexer.
func (r *CacheReader) storeKey(key client.ObjectKey) string {
	if key.Namespace == "" || !r.namespaced {
		return key.Name
	}
	return key.Namespace + "/" + key.Name
}

// copyOut copies a stored object into the caller's. It returns a NotFound error if stored is nil.
func (r *CacheReader) copyOut(stored any, key client.ObjectKey, out client.Object, share *bool) error {
	if stored == nil {
		// The error contains the kind instead of the resource, as in controller-runtime.
		return apierrors.NewNotFound(schema.GroupResource{Group: r.groupVersionKind.Group, Resource: r.groupVersionKind.Kind}, key.Name)
	}
	return r.copyTo(reflect.ValueOf(out), stored, r.shares(share))
}

// shares reports whether a read returns a shared object. option is UnsafeDisableDeepCopy of the call, nil if it is not set.
func (r *CacheReader) shares(option *bool) bool {
	return option != nil && *option || option == nil && r.disableDeepCopy
}

// markShared notes in the items of this reader whether they are shared. A List may have items of several readers.
func (r *CacheReader) markShared(found []item, option *bool) []item {
	for i := range found {
		found[i].share = r.shares(option)
	}
	return found
}

// copyListOut sets the items of the caller's list to copies of the objects found, up to the query's limit.
func (r *CacheReader) copyListOut(found []item, q *query, out client.ObjectList) error {
	found, next := page(found, q)
	itemsPtr, err := meta.GetItemsPtr(out)
	if err != nil {
		return err
	}
	items := reflect.ValueOf(itemsPtr).Elem()
	made := reflect.MakeSlice(items.Type(), len(found), len(found))
	for i := range found {
		target := made.Index(i)
		if target.Kind() == reflect.Pointer {
			target.Set(reflect.New(target.Type().Elem()))
		} else {
			target = target.Addr()
		}
		if err := r.copyTo(target, found[i].object, found[i].share); err != nil {
			return err
		}
	}
	items.Set(made)
	out.SetResourceVersion("")
	out.SetRemainingItemCount(nil)
	out.SetContinue(next)
	return nil
}

// copyTo copies a stored object into target, a pointer to a struct. The copy is deep unless share is set; then it shares
// maps, slices and pointers with the store. All objects that reads return are copied here.
func (r *CacheReader) copyTo(target reflect.Value, stored any, share bool) error {
	if o, ok := stored.(*packed.Object); ok && !share && target.Type() != metadataType {
		return o.DecodeInto(target.Interface().(runtime.Object))
	}
	obj, err := r.convert(stored, target.Type())
	if err != nil {
		return err
	}
	source := reflect.ValueOf(obj)
	if source.Type() != target.Type() {
		return fmt.Errorf("the cache holds %s as %T, which cannot be read into a %s", r.groupVersionKind, obj, target.Type())
	}
	if share {
		target.Elem().Set(source.Elem())
		return nil
	}
	if copyInto := deepCopyInto(source.Type()); copyInto.IsValid() {
		copyInto.Call([]reflect.Value{source, target})
	} else {
		target.Elem().Set(reflect.ValueOf(source.Interface().(runtime.Object).DeepCopyObject()).Elem())
	}
	// Objects lack their kind if a user's informer has fetched them itself.
	if out, ok := target.Interface().(runtime.Object); ok && out.GetObjectKind().GroupVersionKind().Kind == "" {
		out.GetObjectKind().SetGroupVersionKind(r.groupVersionKind)
	}
	return nil
}

// convert returns the metadata of a stored object if that is what the target type is for, and otherwise the decoded object. The
// result shares memory with the store.
func (r *CacheReader) convert(stored any, target reflect.Type) (any, error) {
	if target == metadataType && reflect.TypeOf(stored) != metadataType {
		return metadataOf(stored, r.groupVersionKind)
	}
	o, ok := stored.(*packed.Object)
	if !ok {
		return unpacked(stored)
	}
	obj, fresh, err := o.Decoded()
	if fresh {
		r.decoded.total.Add(1)
	}
	return obj, err
}

var deepCopyIntos sync.Map // the results of deepCopyInto

// deepCopyInto returns the method DeepCopyInto of a pointer type, or the zero Value if it has none. Generated types have
// it. It avoids the allocation of DeepCopyObject.
func deepCopyInto(pointer reflect.Type) reflect.Value {
	if cached, ok := deepCopyIntos.Load(pointer); ok {
		return cached.(reflect.Value)
	}
	var function reflect.Value
	if m, ok := pointer.MethodByName("DeepCopyInto"); ok && m.Type.NumOut() == 0 && m.Type.NumIn() == 2 && m.Type.In(1) == pointer {
		function = m.Func
	}
	deepCopyIntos.Store(pointer, function)
	return function
}

var metadataType = reflect.TypeFor[*metav1.PartialObjectMetadata]()

// metadataOf returns the metadata of a stored object. It shares maps and slices with it.
func metadataOf(stored any, gvk schema.GroupVersionKind) (*metav1.PartialObjectMetadata, error) {
	if o, ok := stored.(*packed.Object); ok {
		m, err := o.Metadata()
		if err != nil {
			return nil, fmt.Errorf("decode the metadata of %s %s: %w", gvk, keyOf(o), err)
		}
		out := &metav1.PartialObjectMetadata{ObjectMeta: *m}
		out.SetGroupVersionKind(gvk)
		return out, nil
	}
	if hides(stored, apiutil.Metadata) {
		return nil, stored.(*unreadable).err
	}
	holder, ok := stored.(metav1.ObjectMetaAccessor)
	if !ok {
		return nil, fmt.Errorf("%T has no metadata", stored)
	}
	m, ok := holder.GetObjectMeta().(*metav1.ObjectMeta)
	if !ok {
		return nil, fmt.Errorf("%T does not hold a metav1.ObjectMeta", stored)
	}
	out := &metav1.PartialObjectMetadata{ObjectMeta: *m}
	out.SetGroupVersionKind(gvk)
	return out, nil
}
