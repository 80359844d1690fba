// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"io"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
)

// The managedfields API uses types from structured-merge-diff, which is v6 in apimachinery v0.37
// and v7 in v0.38. To build with both, this package imports neither and lets the compiler infer
// those types. That is the only purpose of the type parameters and constructors in this file. Once
// go.mod requires v0.38, replace them with the types named in the comments.

// typeConverter is managedfields.TypeConverter, with typed.ValidationOptions as Option and
// *typed.TypedValue as Value.
type typeConverter[Option, Value any] interface {
	ObjectToTyped(runtime.Object, ...Option) (Value, error)
	TypedToObject(Value) (runtime.Object, error)
}

// firstConverter is a type converter that tries several converters in order, and returns the first
// result that succeeds. If all of them fail, it returns the first error.
type firstConverter[C typeConverter[Option, Value], Option, Value any] []C

func firstOf[C typeConverter[Option, Value], Option, Value any](converters []C) firstConverter[C, Option, Value] {
	return converters
}

func (c firstConverter[C, Option, Value]) ObjectToTyped(obj runtime.Object, opts ...Option) (none Value, first error) {
	for _, converter := range c {
		value, err := converter.ObjectToTyped(obj, opts...)
		if err == nil {
			return value, nil
		}
		if first == nil {
			first = err
		}
	}
	return none, first
}

func (c firstConverter[C, Option, Value]) TypedToObject(value Value) (runtime.Object, error) {
	var first error
	for _, converter := range c {
		obj, err := converter.TypedToObject(value)
		if err == nil {
			return obj, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

// jsonTypeConverter wraps a type converter so that it receives objects of custom Go types as
// unstructured objects. customtypes.go explains why.
type jsonTypeConverter[Option, Value any] struct {
	typeConverter[Option, Value]
	kind schema.GroupVersionKind
}

func throughJSON[Option, Value any](
	c typeConverter[Option, Value], kind schema.GroupVersionKind,
) jsonTypeConverter[Option, Value] {
	return jsonTypeConverter[Option, Value]{c, kind}
}

func (c jsonTypeConverter[Option, Value]) ObjectToTyped(obj runtime.Object, opts ...Option) (none Value, _ error) {
	readable, err := unstructuredIfCustom(obj, c.kind)
	if err != nil {
		return none, err
	}
	return c.typeConverter.ObjectToTyped(readable, opts...)
}

// customConverter converts each object with the converter that customConverterOf returns for its
// kind. Converting back requires no schema, so that is left to the embedded converter.
type customConverter[Option, Value any] struct{ typeConverter[Option, Value] }

func withCustomSchema[Option, Value any](c typeConverter[Option, Value]) customConverter[Option, Value] {
	return customConverter[Option, Value]{c}
}

func (customConverter[Option, Value]) ObjectToTyped(obj runtime.Object, opts ...Option) (none Value, _ error) {
	converter, err := customConverterOf(obj.GetObjectKind().GroupVersionKind())
	if err != nil {
		return none, err
	}
	return any(converter).(typeConverter[Option, Value]).ObjectToTyped(obj, opts...)
}

// fieldSet is *fieldpath.Set.
type fieldSet[Set any] interface {
	*Set
	FromJSON(io.Reader) error
	Difference(*Set) *Set
	RecursiveDifference(*Set) *Set
}

// filterFunc implements fieldpath.Filter.
type filterFunc[Set any] func(*Set) *Set

func (f filterFunc[Set]) Filter(fields *Set) *Set { return f(fields) }

// newFieldManager is the type of managedfields.NewDefaultFieldManager.
type newFieldManager[Filters any] = func(
	managedfields.TypeConverter, runtime.ObjectConvertor, runtime.ObjectDefaulter, runtime.ObjectCreater,
	schema.GroupVersionKind, schema.GroupVersion, string, Filters,
) (*managedfields.FieldManager, error)

// filtersFor returns the filters that limit which fields a write can own: all of them, only the
// status, or everything except the status. The result is a
// map[fieldpath.APIVersion]fieldpath.Filter, to be passed as the last argument of the field
// manager's constructor.
//
// The first parameter is that constructor. It is there only so that the compiler can infer the
// types.
func filtersFor[Version ~string, Filter interface{ Filter(*Set) *Set }, Set any, SetPointer fieldSet[Set]](
	_ newFieldManager[map[Version]Filter], version schema.GroupVersion, owned ownedFields,
) map[Version]Filter {
	if owned == allFields {
		return nil
	}

	status := SetPointer(new(Set))
	utilruntime.Must(status.FromJSON(strings.NewReader(`{"f:status":{}}`)))

	var filter any = filterFunc[Set](func(fields *Set) *Set {
		others := SetPointer(fields).RecursiveDifference(status)
		if owned == onlyStatus {
			return SetPointer(fields).Difference(others)
		}
		return others
	})
	return map[Version]Filter{Version(version.String()): filter.(Filter)}
}
