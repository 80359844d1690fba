// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package zap

import (
	"encoding"
	"encoding/json"
	"reflect"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

var (
	contentType  = reflect.TypeFor[map[string]any]() // of an unstructured object
	metadataType = reflect.TypeFor[metav1.PartialObjectMetadata]()
)

// A searchPlan says where the values of a type can hold a Secret. Most types, such as a Pod, have no
// such place, so their values are never searched.
type searchPlan struct {
	isSecret      bool
	mayHoldSecret bool
	fields        []int // the fields of a struct that its JSON has
}

// searchPlans holds the *searchPlan of each reflect.Type that has been logged.
var searchPlans sync.Map

func planFor(t reflect.Type) *searchPlan {
	if known, ok := searchPlans.Load(t); ok {
		return known.(*searchPlan)
	}

	plan := &searchPlan{
		isSecret:      isSecretType(t),
		mayHoldSecret: mayHoldSecret(t, map[reflect.Type]bool{}),
	}
	if plan.mayHoldSecret && t.Kind() == reflect.Struct {
		plan.fields = encodedFields(t)
	}
	searchPlans.Store(t, plan)
	return plan
}

// mayHoldSecret reports whether the JSON of some value of type t can contain a Secret. seen has the
// types that need no second visit.
func mayHoldSecret(t reflect.Type, seen map[reflect.Type]bool) bool {
	if t.Kind() == reflect.Interface || t == metadataType || isSecretType(t) {
		return true
	}
	if seen[t] || encodesItself(t) {
		return false
	}
	seen[t] = true

	switch t.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Slice, reflect.Array:
		return mayHoldSecret(t.Elem(), seen)
	case reflect.Struct:
		for _, i := range encodedFields(t) {
			if mayHoldSecret(t.Field(i).Type, seen) {
				return true
			}
		}
	}
	return false
}

// isSecretType recognizes Secrets by name, because an import of their packages would grow each
// program that does not need them.
func isSecretType(t reflect.Type) bool {
	switch t.PkgPath() {
	case "k8s.io/api/core/v1":
		return t.Name() == "Secret"
	case "k8s.io/client-go/applyconfigurations/core/v1":
		return t.Name() == "SecretApplyConfiguration"
	}
	return false
}

// encodesItself reports whether a method decides what is printed of t. The search must not read the
// fields of such a type, because the method may hold a lock while it does. Unstructured objects are
// the exception: their method prints all their content.
func encodesItself(t reflect.Type) bool {
	if t.Kind() != reflect.Pointer {
		t = reflect.PointerTo(t)
	}
	if t.Implements(reflect.TypeFor[runtime.Unstructured]()) {
		return false
	}
	return t.Implements(reflect.TypeFor[json.Marshaler]()) ||
		t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// encodedFields returns the indexes of the fields that the JSON of a struct has.
func encodedFields(t reflect.Type) (indexes []int) {
	for field := range t.Fields() {
		if (field.IsExported() || embedsStruct(field)) && field.Tag.Get("json") != "-" {
			indexes = append(indexes, field.Index[0])
		}
	}
	return indexes
}

// embedsStruct reports whether field is an embedded struct, whose exported fields are encoded even
// if its own type is unexported.
func embedsStruct(field reflect.StructField) bool {
	t := field.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return field.Anonymous && t.Kind() == reflect.Struct
}
