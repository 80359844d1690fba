// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// DecodeUnstructured replaces the content of an unstructured object or list with the JSON object in
// data. Integers become int64 where they fit, and other numbers become float64. It does not retain
// data.
//
// If the JSON has no kind, runtime.IsMissingKind is true for the error. After any error, the
// content of into is undefined.
//
// Deprecated: Use unstructured.UnstructuredJSONScheme.
func DecodeUnstructured(data []byte, into runtime.Object) error {
	if list, ok := into.(*unstructured.UnstructuredList); ok {
		Zero(list) // the decoder would keep old fields of a list
	}
	_, _, err := unstructured.UnstructuredJSONScheme.Decode(data, nil, into)
	return err
}

// TypeTellsKind reports whether all objects of obj's Go type have the same kind. That is the case
// if obj is a typed object whose type is not registered for several kinds. GVKForObject must
// succeed for obj. A nil scheme means the default scheme.
//
// Deprecated: Call GVKForObject for each object.
func TypeTellsKind(obj runtime.Object, scheme *runtime.Scheme) bool {
	if FormOf(obj) != Typed {
		return false
	}

	if scheme == nil {
		scheme = DefaultScheme()
	}
	kinds, _, err := scheme.ObjectKinds(obj)
	return err != nil || len(kinds) == 1 // the types of k8s.io/api need no registration
}
