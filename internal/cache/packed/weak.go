// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"reflect"
	"unsafe"
	"weak"

	"k8s.io/apimachinery/pkg/runtime"
)

// This file has Wherry's only use of package unsafe.
//
// A packed object remembers its decoded form for as long as anything else refers to that form.
// Otherwise, a program that keeps the objects of its events would hold each of them twice, because
// the cache would decode another one for the next read.
//
// A weak.Pointer needs a static type, but the Go type of a kind is known only at run time. A weak
// pointer to a wrapper would not do, because the program refers to the object and never to the
// wrapper. So we point at the object's first byte, and restore its type when we need it.
//
// That is valid because it is pattern (1) of unsafe.Pointer's documentation: a *T is converted to a
// *byte, which is no larger, and later back to the same *T. The byte is never read or written, and
// no uintptr is involved. The garbage collector keeps or frees an allocation as a whole, whatever
// the type of the pointers to it.

// A weakObject refers to a decoded object without keeping it alive. The zero value refers to none.
//
// To save memory, it doesn't store the object's type. Its methods take the kind instead, which must
// have the same Type in every call.
type weakObject struct{ first weak.Pointer[byte] }

// set makes w refer to obj. It panics if obj doesn't have the kind's Go type.
func (w *weakObject) set(kind *Kind, obj runtime.Object) {
	if reflect.TypeOf(obj) != kind.Type {
		panic("a packed object was given a decoded form of another Go type")
	}
	w.first = weak.Make((*byte)(reflect.ValueOf(obj).UnsafePointer()))
}

// get returns the object, or nil if it has been collected.
func (w *weakObject) get(kind *Kind) runtime.Object {
	first := w.first.Value()
	if first == nil {
		return nil
	}
	return reflect.NewAt(kind.Type.Elem(), unsafe.Pointer(first)).Interface().(runtime.Object)
}
