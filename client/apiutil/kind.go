// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// ErrNilObject is wrapped by the errors for nil objects.
var ErrNilObject = errors.New("object is nil")

// listSuffix is the suffix of the kind of every list.
const listSuffix = "List"

// GVKForObject returns the GroupVersionKind of obj.
//
// Unstructured and metadata objects contain it. If the kind or version is missing, runtime.IsMissingKind or
// runtime.IsMissingVersion is true for the error. The type of a typed object is looked up in scheme; nil means
// the default scheme. For an unregistered type, runtime.IsNotRegisteredError is true for the error. Types of
// k8s.io/api need no registration in the default scheme. If a type is registered for several kinds, obj's
// TypeMeta must name one of them.
//
// obj does not change. If it is nil, the error wraps ErrNilObject.
func GVKForObject(obj runtime.Object, scheme *runtime.Scheme) (schema.GroupVersionKind, error) {
	if IsNil(obj) {
		return schema.GroupVersionKind{}, fmt.Errorf("get the kind of %T: %w", obj, ErrNilObject)
	}
	if FormOf(obj) != Typed {
		return declaredKind(obj)
	}
	if scheme == nil {
		scheme = DefaultScheme()
	}
	kinds, unversioned, err := scheme.ObjectKinds(obj)
	switch {
	case err != nil:
		return unregisteredKind(obj, scheme, err)
	case unversioned:
		return schema.GroupVersionKind{}, fmt.Errorf("get the kind of %T: the type is registered without a version", obj)
	case len(kinds) == 1:
		return kinds[0], nil
	}
	declared := obj.GetObjectKind().GroupVersionKind()
	for _, kind := range kinds {
		if kind == declared {
			return kind, nil
		}
	}
	return schema.GroupVersionKind{}, fmt.Errorf("%T is registered for several kinds %v: set the object's TypeMeta to one of them", obj, kinds)
}

// declaredKind returns the kind that an unstructured or metadata object contains.
func declaredKind(obj runtime.Object) (schema.GroupVersionKind, error) {
	kind := obj.GetObjectKind().GroupVersionKind()
	switch {
	case kind.Kind == "":
		return schema.GroupVersionKind{}, runtime.NewMissingKindErr("unstructured object has no kind")
	case kind.Version == "":
		return schema.GroupVersionKind{}, runtime.NewMissingVersionErr("unstructured object has no version")
	}
	return kind, nil
}

// ItemKind returns the kind of a list's items: Pod for PodList. It returns other kinds unchanged.
func ItemKind(list schema.GroupVersionKind) schema.GroupVersionKind {
	list.Kind = strings.TrimSuffix(list.Kind, listSuffix)
	return list
}

// ListKind returns the kind of a list: PodList for Pod.
func ListKind(item schema.GroupVersionKind) schema.GroupVersionKind {
	item.Kind += listSuffix
	return item
}

// IsObjectNamespaced reports whether the kind of obj is namespaced. For a list, that is the kind of its items.
// It returns the errors of GVKForObject and IsGVKNamespaced.
func IsObjectNamespaced(obj runtime.Object, scheme *runtime.Scheme, mapper meta.RESTMapper) (bool, error) {
	kind, err := GVKForObject(obj, scheme)
	if err != nil {
		return false, err
	}
	if meta.IsListType(obj) {
		kind = ItemKind(kind)
	}
	return IsGVKNamespaced(kind, mapper)
}

// IsGVKNamespaced reports whether a kind is namespaced. If mapper does not know the kind, meta.IsNoMatchError
// is true for the error.
func IsGVKNamespaced(kind schema.GroupVersionKind, mapper meta.RESTMapper) (bool, error) {
	mapping, err := mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return false, fmt.Errorf("failed to get restmapping: %w", err) // programs match the text
	}
	if mapping.Scope.Name() == "" {
		return false, fmt.Errorf("get the scope of %s: the RESTMapper returned an empty scope", kind)
	}
	return mapping.Scope.Name() != meta.RESTScopeNameRoot, nil
}
