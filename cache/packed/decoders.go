// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"encoding/json"
	"reflect"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/envelope"
)

// A decoder such as UnmarshalJSON must copy what it keeps of its argument. Some do not, and work all the same with client-go, which
// never uses that memory again. So only known decoders get memory that is used again or stored.

// copiesItsInput reports whether decoding an object is known to keep no part of the data.
func (o *Object) copiesItsInput(out runtime.Object) bool {
	if _, ok := out.(*unstructured.Unstructured); ok {
		return true
	}
	_, isProtobuf := out.(envelope.Unmarshaler)
	return !o.isJSON() && isProtobuf && strings.HasPrefix(o.Kind.Type.Elem().PkgPath(), "k8s.io/")
}

var unknownDecoders sync.Map // the results of hasUnknownJSONDecoder

// hasUnknownJSONDecoder reports whether the CBOR library would call an UnmarshalJSON that is not Kubernetes' own for a part of a type.
// It calls that method with memory from a pool.
func hasUnknownJSONDecoder(t reflect.Type) bool {
	has, known := unknownDecoders.Load(t)
	if !known {
		has = findJSONDecoder(t, map[reflect.Type]bool{})
		unknownDecoders.Store(t, has)
	}
	return has.(bool)
}

func findJSONDecoder(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || strings.HasPrefix(t.PkgPath(), "k8s.io/apimachinery/") {
		return false
	}
	seen[t] = true
	readsCBOR := reflect.PointerTo(t).Implements(reflect.TypeFor[interface{ UnmarshalCBOR([]byte) error }]())
	if !readsCBOR && reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return true
	}
	switch t.Kind() {
	case reflect.Map:
		return findJSONDecoder(t.Key(), seen) || findJSONDecoder(t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return findJSONDecoder(t.Elem(), seen)
	case reflect.Struct:
		for field := range t.Fields() {
			if findJSONDecoder(field.Type, seen) {
				return true
			}
		}
	}
	return false
}
