// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"bytes"
	"encoding/json"
	"reflect"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/lru"
	kjson "sigs.k8s.io/json"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/kubejson"
)

// decodedTypes maps each GroupVersionKind to the Go type that a Decoder has last filled with it. Its
// size is limited because the kinds come from requests.
var decodedTypes = lru.New(512)

func rememberType(decoded runtime.Object) {
	if pointer := reflect.TypeOf(decoded); pointer.Kind() == reflect.Pointer {
		decodedTypes.Add(decoded.GetObjectKind().GroupVersionKind(), pointer.Elem())
	}
}

// goTypeOf returns the Go type that a handler probably uses for kind, or nil.
func goTypeOf(kind schema.GroupVersionKind) reflect.Type {
	if goType, found := decodedTypes.Get(kind); found {
		return goType.(reflect.Type)
	}
	if obj, err := apiutil.DefaultScheme().New(kind); err == nil {
		return reflect.TypeOf(obj).Elem()
	}
	return nil
}

// lossyDecoding returns original as a Go object, if current was encoded from that object's type and
// the type lacks a field of original. Otherwise it returns nil.
func lossyDecoding(original, current []byte) runtime.Object {
	var header runtime.TypeMeta
	if kubejson.Unmarshal(original, &header) != nil || header.Kind == "" {
		return nil
	}
	goType := goTypeOf(header.GroupVersionKind())
	if goType == nil {
		return nil
	}

	decoded := reflect.New(goType).Interface().(runtime.Object)
	unknownFields, err := kjson.UnmarshalStrict(original, decoded, kjson.DisallowUnknownFields)
	if err != nil || len(unknownFields) == 0 || !isEncodingOf(goType, current) {
		return nil
	}
	return decoded
}

// isEncodingOf reports whether text survives a round trip through goType byte for byte, apart from
// white space. The encoding of a map does not, because its keys are sorted.
func isEncodingOf(goType reflect.Type, text []byte) bool {
	obj := reflect.New(goType).Interface()
	var compact bytes.Buffer
	if json.Compact(&compact, text) != nil || kubejson.Unmarshal(text, obj) != nil {
		return false
	}

	again, err := json.Marshal(obj)
	return err == nil && bytes.Equal(again, compact.Bytes())
}
