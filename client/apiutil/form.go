// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Form is how an object or list is represented in Go. It determines the encoding of requests and which cache a
// read uses.
type Form uint8

const (
	// Typed is a Go struct. The scheme maps its type to a kind.
	Typed Form = iota
	// Unstructured is a tree of maps that contains its kind: any type that implements runtime.Unstructured.
	Unstructured
	// Metadata is metav1.PartialObjectMetadata or its list. It contains its kind and object metadata only.
	Metadata
)

// String returns the form's name in lower case.
func (f Form) String() string {
	return [...]string{"typed", "unstructured", "metadata"}[f]
}

// FormOf returns the form of an object or list. Anything that is neither unstructured nor metadata is Typed,
// including nil.
func FormOf(obj any) Form {
	switch obj.(type) {
	case runtime.Unstructured:
		return Unstructured
	case *metav1.PartialObjectMetadata, *metav1.PartialObjectMetadataList:
		return Metadata
	default:
		return Typed
	}
}

// IsNil reports whether obj is nil or an interface that holds a nil pointer, map, slice, func or channel.
func IsNil(obj any) bool {
	if obj == nil {
		return true
	}
	switch v := reflect.ValueOf(obj); v.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Slice, reflect.Interface, reflect.Func, reflect.Chan:
		return v.IsNil()
	default:
		return false
	}
}
