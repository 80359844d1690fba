// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"errors"
	"fmt"
	"maps"
	"reflect"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/cache/packed"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// prepare turns an object from the server into what is stored. It is called for every object that enters the store and for
// every result of a live read.
func (r *requester) prepare(in runtime.Object) (runtime.Object, error) {
	switch in := in.(type) {
	case *store.Unreadable:
		return in, nil
	case *packed.Object:
		out, cause := r.preparePacked(in)
		if cause == nil {
			return out, nil
		}
		m, err := in.Metadata()
		if err != nil {
			return nil, err
		}
		return r.setAside(*m, in, cause)
	}
	var before metav1.ObjectMeta // a transform that fails may have changed the object
	if m, ok := in.(metav1.Object); ok && r.scope.HasOwnTransform() {
		before = metav1.ObjectMeta{Namespace: m.GetNamespace(), Name: m.GetName(), UID: m.GetUID(), ResourceVersion: m.GetResourceVersion(), Labels: maps.Clone(m.GetLabels())}
	}
	out, err := r.transform(in)
	if err != nil {
		return r.setAside(before, in, err)
	}
	return store.Box(out), nil
}

// prepareForReflector is prepare, unless the informer is the user's. That one applies the transform itself, because it may get
// its objects elsewhere.
func (r *requester) prepareForReflector(in runtime.Object) (runtime.Object, error) {
	if r.config.NewInformer != nil {
		r.setKind(in)
		return in, nil
	}
	return r.prepare(in)
}

// transform applies the user's transform, if there is one, and sets the kind. The result has metadata, but may be of any type.
func (r *requester) transform(in any) (any, error) {
	r.setKind(in)
	if r.scope.Transform == nil {
		return in, nil
	}
	out, err := r.callTransform(in)
	if err != nil {
		return nil, transformError{fmt.Errorf("the cache's transform failed: %w", err)}
	}
	if reflect.TypeOf(out) == reflect.TypeOf(in) {
		r.setKind(out)
	}
	return out, nil
}

func (r *requester) setKind(in any) {
	if obj, ok := in.(runtime.Object); ok && obj.GetObjectKind().GroupVersionKind() != r.gvk {
		obj.GetObjectKind().SetGroupVersionKind(r.gvk)
	}
}

// callTransform keeps the object's namespace, name and resourceVersion, whatever the transform does. The store finds the
// object by them, the reflector resumes its watch from the version, and reads compare it with own writes.
func (r *requester) callTransform(in any) (any, error) {
	r.transforming.Lock()
	defer r.transforming.Unlock()

	// The transform may change the object in place, so its metadata is noted first.
	m, err := meta.Accessor(in)
	if err != nil {
		return nil, err
	}
	namespace, name, version, labels := m.GetNamespace(), m.GetName(), m.GetResourceVersion(), maps.Clone(m.GetLabels())

	out, err := r.scope.Transform(in)
	if err != nil {
		return nil, err
	}
	if apiutil.IsNil(out) {
		return nil, fmt.Errorf("it returned nil for a %T", in)
	}
	if m, err = meta.Accessor(out); err != nil {
		return nil, fmt.Errorf("it returned a %T, which has no metadata", out)
	}

	// A transform with state may return an object that is stored already, and that others are reading.
	if m.GetNamespace() != namespace || m.GetName() != name || m.GetResourceVersion() != version {
		m.SetNamespace(namespace)
		m.SetName(name)
		m.SetResourceVersion(version)
	}
	if !maps.Equal(labels, m.GetLabels()) {
		r.changesLabels.Store(true)
	}
	return out, nil
}

// preparePacked is prepare for packed objects. An object stays decoded if the transform returns another type, or if its Go type
// would lose something.
func (r *requester) preparePacked(in *packed.Object) (runtime.Object, error) {
	in.Kind = r.packed
	typedJSON := r.onlyJSON && r.packed.Type != reflect.TypeFor[*unstructured.Unstructured]()
	switch {
	case typedJSON: // it may not fit the Go type, and is slow to read as it is
	case r.scope.Transform == nil:
		return in.Compressed(), nil
	case stripsManagedFields(r.scope.Transform):
		return compressed(in.DropManagedFields())
	}

	obj := reflect.New(r.packed.Type.Elem()).Interface().(runtime.Object)
	if err := in.DecodeInto(obj); err != nil {
		return nil, err
	}
	changed, err := r.transform(obj)
	if err != nil {
		return nil, err
	}
	if reflect.TypeOf(changed) != r.packed.Type {
		return store.Box(changed), nil
	}

	out, err := packed.Of(r.packed, store.Box(changed))
	if typedJSON && (err != nil || !holds(out, changed)) {
		return store.Box(changed), nil
	}
	return compressed(out, err)
}

// holds reports whether a packed object decodes to exactly obj.
func holds(o *packed.Object, obj any) bool {
	back, _, err := o.Decoded()
	return err == nil && reflect.DeepEqual(back, obj)
}

func compressed(o *packed.Object, err error) (runtime.Object, error) {
	if err != nil {
		return nil, err
	}
	return o.Compressed(), nil
}

// setAside returns what is stored for an object that cannot be read. A user's own informer takes only the kind's Go type, so
// there the object fails the whole list or watch.
func (r *requester) setAside(m metav1.ObjectMeta, partial runtime.Object, cause error) (runtime.Object, error) {
	err := r.config.UnreadableError(r.gvk, types.NamespacedName{Namespace: m.Namespace, Name: m.Name}, cause)
	if r.config.NewInformer != nil {
		return nil, err
	}
	r.hadUnreadable.Store(true)
	return &store.Unreadable{
		PartialObjectMetadata: metav1.PartialObjectMetadata{ObjectMeta: m},
		Err:                   err, TransformFailed: errors.As(cause, new(transformError)), Partial: partial,
	}, nil
}
