// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"fmt"
	"maps"
	"reflect"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/packed"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// prepare turns an object from the server into what is stored. It is called for every object that enters the store and for
// every result of a live read.
func (lw *listWatch) prepare(in runtime.Object) (runtime.Object, error) {
	switch in := in.(type) {
	case *unreadable:
		return in, nil
	case *packed.Object:
		out, cause := lw.preparePacked(in)
		if cause == nil {
			return out, nil
		}
		m, err := in.Metadata()
		if err != nil {
			return nil, err
		}
		return lw.setAside(*m, in, cause)
	}
	var before metav1.ObjectMeta // a transform that fails may have changed the object
	if m, ok := in.(metav1.Object); ok && lw.scope.hasOwnTransform() {
		before = metav1.ObjectMeta{Namespace: m.GetNamespace(), Name: m.GetName(), UID: m.GetUID(), ResourceVersion: m.GetResourceVersion(), Labels: maps.Clone(m.GetLabels())}
	}
	out, err := lw.transform(in)
	if err != nil {
		return lw.setAside(before, in, err)
	}
	return storable(out), nil
}

// prepareForReflector is prepare, unless the informer is the user's. That one applies the transform itself, because it may get
// its objects elsewhere.
func (lw *listWatch) prepareForReflector(in runtime.Object) (runtime.Object, error) {
	if lw.usersInformer {
		lw.setKind(in)
		return in, nil
	}
	return lw.prepare(in)
}

// transform applies the user's transform, if there is one, and sets the kind. The result has metadata, but may be of any type.
func (lw *listWatch) transform(in any) (any, error) {
	lw.setKind(in)
	if lw.scope.transform == nil {
		return in, nil
	}
	out, err := lw.callTransform(in)
	if err != nil {
		return nil, transformError{fmt.Errorf("the cache's transform failed: %w", err)}
	}
	if reflect.TypeOf(out) == reflect.TypeOf(in) {
		lw.setKind(out)
	}
	return out, nil
}

func (lw *listWatch) setKind(in any) {
	if obj, ok := in.(runtime.Object); ok && obj.GetObjectKind().GroupVersionKind() != lw.gvk {
		obj.GetObjectKind().SetGroupVersionKind(lw.gvk)
	}
}

// callTransform keeps the object's namespace, name and resourceVersion, whatever the transform does. The store finds the
// object by them, the reflector resumes its watch from the version, and reads compare it with own writes.
func (lw *listWatch) callTransform(in any) (any, error) {
	lw.transforming.Lock()
	defer lw.transforming.Unlock()
	m, err := meta.Accessor(in)
	if err != nil {
		return nil, err
	}
	namespace, name, version, labels := m.GetNamespace(), m.GetName(), m.GetResourceVersion(), maps.Clone(m.GetLabels())
	out, err := lw.scope.transform(in)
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
		lw.changesLabels.Store(true)
	}
	return out, nil
}

// boxed holds a result of a transform that the reflector would not take. unpacked takes it out again.
type boxed struct {
	metav1.Object
	value any
}

func (b *boxed) GetObjectKind() schema.ObjectKind { return schema.EmptyObjectKind }
func (b *boxed) DeepCopyObject() runtime.Object   { return b }

// storable returns a result of transform as it is stored.
func storable(transformed any) runtime.Object {
	if obj, ok := transformed.(runtime.Object); ok {
		return obj
	}
	m, _ := meta.Accessor(transformed) // callTransform has checked that
	return &boxed{m, transformed}
}

// hasOwnTransform reports whether stored objects may differ from the server's in more than their managedFields.
func (sc *scope) hasOwnTransform() bool {
	return sc.transform != nil && !stripsManagedFields(sc.transform)
}
