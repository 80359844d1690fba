// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"reflect"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/envelope"
	"github.com/wherry-dev/wherry/internal/kubejson"
)

// traits are what this package needs to know about a Go type. They are found once, by reflection.
type traits struct {
	hasProtobuf bool

	// hasOwnDecoder is set if decoding JSON or CBOR may run the program's code, which may be slow, keep
	// its input, or give another result each time.
	hasOwnDecoder bool

	// keepsJSON is set if the server's JSON decodes fast, and asSent can take the metadata out of it.
	keepsJSON bool

	// fitsCBOR is set if the type has its own ObjectMeta field, and the CBOR library would call no
	// UnmarshalJSON method from outside apimachinery. The library passes pooled memory to that method.
	fitsCBOR bool

	slices *clipPlan
}

// knownTraits caches the results of traitsOf, by reflect.Type.
var knownTraits sync.Map

// traitsOf returns the traits of t, a pointer to a struct.
func traitsOf(t reflect.Type) *traits {
	if known, ok := knownTraits.Load(t); ok {
		return known.(*traits)
	}

	hasProtobuf := t.Implements(reflect.TypeFor[envelope.Unmarshaler]())
	hasMetadataField := metadataField(reflect.New(t.Elem())) != nil
	decodesItself := t.Implements(reflect.TypeFor[json.Unmarshaler]()) // its method may expect the metadata in the JSON
	isPlainStruct := hasMetadataField && !hasProtobuf && !decodesItself && kubejson.IsFast(t)
	found := &traits{
		hasProtobuf:   hasProtobuf,
		hasOwnDecoder: containsType(t, isOwnDecoder, map[reflect.Type]bool{}),
		keepsJSON:     isPlainStruct || t == reflect.TypeFor[*unstructured.Unstructured](),
		fitsCBOR:      hasMetadataField && !containsType(t, isUnknownToCBOR, map[reflect.Type]bool{}),
		slices:        planFor(t, map[reflect.Type]*clipPlan{}),
	}
	knownTraits.Store(t, found)
	return found
}

// decoderCopiesItsInput reports whether decoding o is known to retain no part of the input.
//
// A method such as UnmarshalJSON must copy any bytes that it retains. Some implementations don't,
// and get away with it because client-go never reuses that memory. This package does reuse its
// buffers, so it passes them only to Kubernetes' own decoders.
func (o *Object) decoderCopiesItsInput() bool {
	if o.format == inProtobuf {
		return strings.HasPrefix(o.Kind.Type.Elem().PkgPath(), "k8s.io/")
	}
	return !traitsOf(o.Kind.Type).hasOwnDecoder
}

// isOwnDecoder reports whether t has a method that decoding JSON or CBOR may call, and is neither
// one of Kubernetes' API types nor json.RawMessage.
func isOwnDecoder(t reflect.Type) bool {
	if t == reflect.TypeFor[json.RawMessage]() ||
		strings.HasPrefix(t.PkgPath(), "k8s.io/api/") || strings.HasPrefix(t.PkgPath(), "k8s.io/apiextensions-") {
		return false
	}

	switch reflect.Zero(reflect.PointerTo(t)).Interface().(type) {
	case json.Unmarshaler, jsonv2.UnmarshalerFrom, cborUnmarshaler, encoding.TextUnmarshaler, encoding.BinaryUnmarshaler:
		return true
	default:
		return false
	}
}

type cborUnmarshaler interface{ UnmarshalCBOR([]byte) error }

// isUnknownToCBOR reports whether the CBOR library would call an UnmarshalJSON method of t, which it
// does only if the type has no UnmarshalCBOR.
func isUnknownToCBOR(t reflect.Type) bool {
	readsCBOR := reflect.PointerTo(t).Implements(reflect.TypeFor[cborUnmarshaler]())
	return !readsCBOR && reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

// containsType reports whether t or a type that it contains matches. The types of apimachinery never
// do. seen prevents infinite recursion on recursive types.
func containsType(t reflect.Type, matches func(reflect.Type) bool, seen map[reflect.Type]bool) bool {
	if seen[t] || strings.HasPrefix(t.PkgPath(), "k8s.io/apimachinery/") {
		return false
	}
	seen[t] = true
	if matches(t) {
		return true
	}

	switch t.Kind() {
	case reflect.Map:
		return containsType(t.Key(), matches, seen) || containsType(t.Elem(), matches, seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return containsType(t.Elem(), matches, seen)
	case reflect.Struct:
		for field := range t.Fields() {
			if containsType(field.Type, matches, seen) {
				return true
			}
		}
	}
	return false
}
