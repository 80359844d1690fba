// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"fmt"
	"maps"
	"reflect"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache/packed"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// prepare turns an object from the server into what is stored. It is called for every object that enters the store and for
// every result of a live read.
func (lw *listWatch) prepare(in runtime.Object) (runtime.Object, error) {
	if o, ok := in.(*packed.Object); ok {
		o, err := lw.preparePacked(o)
		if err != nil {
			return nil, err
		}
		return o.Compressed(), nil
	}
	return lw.transform(in)
}

// transform applies the user's transform, if there is one, and sets the kind.
func (lw *listWatch) transform(obj runtime.Object) (runtime.Object, error) {
	if lw.scope.transform != nil {
		key := keyOf(obj)
		var err error
		if obj, err = lw.callTransform(obj); err != nil {
			return nil, transformError{fmt.Errorf("the cache's transform failed for %s %s: %w", lw.gvk.Kind, key, err)}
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
