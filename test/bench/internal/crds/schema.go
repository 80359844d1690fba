// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package crds

import (
	"reflect"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

var intOrString = apiextensionsv1.JSONSchemaProps{
	XIntOrString: true,
	AnyOf:        []apiextensionsv1.JSONSchemaProps{{Type: "integer"}, {Type: "string"}},
}

// fixedSchemas covers the types whose schema can't be derived from their Go fields.
var fixedSchemas = map[reflect.Type]apiextensionsv1.JSONSchemaProps{
	reflect.TypeFor[metav1.ObjectMeta]():    {Type: "object"},
	reflect.TypeFor[metav1.Time]():          {Type: "string", Format: "date-time"},
	reflect.TypeFor[metav1.MicroTime]():     {Type: "string", Format: "date-time"},
	reflect.TypeFor[[]byte]():               {Type: "string", Format: "byte"},
	reflect.TypeFor[resource.Quantity]():    intOrString,
	reflect.TypeFor[intstr.IntOrString]():   intOrString,
	reflect.TypeFor[runtime.RawExtension](): {Type: "object", XPreserveUnknownFields: new(true)},
}

// schemaOf returns the schema of a Go type's JSON.
func (d describer) schemaOf(t reflect.Type) apiextensionsv1.JSONSchemaProps {
	if fixed, found := fixedSchemas[t]; found {
		return fixed
	}

	switch t.Kind() {
	case reflect.Pointer:
		return d.schemaOf(t.Elem())
	case reflect.Struct:
		object := apiextensionsv1.JSONSchemaProps{Type: "object", Properties: map[string]apiextensionsv1.JSONSchemaProps{}}
		d.addFields(&object, t)
		return object
	case reflect.Slice:
		items := &apiextensionsv1.JSONSchemaPropsOrArray{Schema: new(d.schemaOf(t.Elem()))}
		return apiextensionsv1.JSONSchemaProps{Type: "array", Items: items}
	case reflect.Map:
		values := &apiextensionsv1.JSONSchemaPropsOrBool{Allows: true, Schema: new(d.schemaOf(t.Elem()))}
		return apiextensionsv1.JSONSchemaProps{Type: "object", AdditionalProperties: values}
	case reflect.Bool:
		return apiextensionsv1.JSONSchemaProps{Type: "boolean"}
	case reflect.Int32, reflect.Int64:
		return apiextensionsv1.JSONSchemaProps{Type: "integer", Format: t.Kind().String()}
	default: // the API types have no other numbers
		return apiextensionsv1.JSONSchemaProps{Type: "string"}
	}
}

// addFields adds the fields of a struct to the schema of an object.
func (d describer) addFields(object *apiextensionsv1.JSONSchemaProps, t reflect.Type) {
	descriptions := descriptionsOf(t)
	for field := range t.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" { // an inlined struct
			d.addFields(object, field.Type)
			continue
		}

		property := d.schemaOf(field.Type)
		if name != "metadata" { // the API server rejects a description there
			property.Description = d.translate(descriptions[name])
		}
		object.Properties[name] = property
		if options == "" {
			object.Required = append(object.Required, name)
		}
	}
}

// descriptionsOf returns the doc comments of a struct's fields, keyed by JSON name.
func descriptionsOf(t reflect.Type) map[string]string {
	documented, ok := reflect.Zero(t).Interface().(interface{ SwaggerDoc() map[string]string })
	if !ok {
		return nil
	}
	return documented.SwaggerDoc()
}
