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
			return out.Compressed(), nil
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
	return out, nil
}

// transform applies the user's transform, if there is one, and sets the kind.
func (lw *listWatch) transform(obj runtime.Object) (runtime.Object, error) {
	if lw.scope.transform != nil {
		var err error
		if obj, err = lw.callTransform(obj); err != nil {
			return nil, transformError{fmt.Errorf("the cache's transform failed: %w", err)}
		}
	}
	if kind := obj.GetObjectKind(); kind.GroupVersionKind() != lw.gvk {
		kind.SetGroupVersionKind(lw.gvk)
	}
	return obj, nil
}

// callTransform keeps the object's namespace, name and resourceVersion, whatever the transform does. The store finds the
// object by them, the reflector resumes its watch from the version, and reads compare it with own writes.
func (lw *listWatch) callTransform(in runtime.Object) (runtime.Object, error) {
	m, err := meta.Accessor(in)
	if err != nil {
		return nil, err
	}
	namespace, name, version, labels := m.GetNamespace(), m.GetName(), m.GetResourceVersion(), maps.Clone(m.GetLabels())
	out, err := lw.scope.transform(in)
	switch {
	case err != nil:
		return nil, err
	case apiutil.IsNil(out):
		return nil, fmt.Errorf("it returned nil for a %T", in)
	case reflect.TypeOf(out) != reflect.TypeOf(in):
		return nil, fmt.Errorf("it returned a %T for a %T", out, in)
	}
	if m, err = meta.Accessor(out); err != nil {
		return nil, err
	}
	m.SetNamespace(namespace)
	m.SetName(name)
	m.SetResourceVersion(version)
	if !maps.Equal(labels, m.GetLabels()) {
		lw.changesLabels.Store(true)
	}
	return out.(runtime.Object), nil
}

// hasOwnTransform reports whether stored objects may differ from the server's in more than their managedFields.
func (sc *scope) hasOwnTransform() bool {
	return sc.transform != nil && !stripsManagedFields(sc.transform)
}
