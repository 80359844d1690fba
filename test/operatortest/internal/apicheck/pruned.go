// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// PrunedFields returns a sentence for each field of a kind whose Go type holds content that the API
// server would drop, because the schema neither describes nor preserves it.
//
// The schema alone cannot tell, since a bare "type: object" is also right for an empty struct.
func PrunedFields(kind reflect.Type, root apiextensionsv1.JSONSchemaProps) []string {
	if kind == reflect.TypeFor[unstructured.Unstructured]() {
		return nil // a scheme may have it in place of the kind's own type
	}
	root.XEmbeddedResource = true // the root has the same implicit fields
	return schemaNode{goType: kind, schema: root}.pruned()
}

// A schemaNode is a place in a kind, with both of its descriptions.
type schemaNode struct {
	path   string // such as .spec.items[*].value
	goType reflect.Type
	schema apiextensionsv1.JSONSchemaProps

	isPreserved bool // by the list that it is an item of
	isInMap     bool // so a marker above the field would not reach it
}

// pruned returns the findings for n and for everything in it.
func (n schemaNode) pruned() (findings []string) {
	n.goType = withoutPointers(n.goType)
	n.isPreserved = n.isPreserved || (n.schema.XPreserveUnknownFields != nil && *n.schema.XPreserveUnknownFields)
	if n.losesContent() {
		return []string{fmt.Sprintf("the API server would drop the content of %s (%s): %s", cmp.Or(n.path, "."), n.goType, n.remedy())}
	}

	for _, child := range n.children() {
		findings = append(findings, child.pruned()...)
	}
	return findings
}

func (n schemaNode) losesContent() bool {
	if n.schema.Type != "object" || n.isPreserved || n.schema.AdditionalProperties != nil {
		return false
	}
	return keepsUnknownFields(n.goType) || (len(n.schema.Properties) == 0 && !isEmptyStruct(n.goType))
}

// children returns the items, values or fields of n that both its schema and its Go type have.
func (n schemaNode) children() (children []schemaNode) {
	items, values := n.schema.Items, n.schema.AdditionalProperties
	switch kind := n.goType.Kind(); {
	case (kind == reflect.Slice || kind == reflect.Array) && items != nil && items.Schema != nil:
		return []schemaNode{{
			path: n.path + "[*]", goType: n.goType.Elem(), schema: *items.Schema, isPreserved: n.isPreserved, isInMap: n.isInMap,
		}}

	case kind == reflect.Map && values != nil && values.Schema != nil:
		return []schemaNode{{path: n.path + ".*", goType: n.goType.Elem(), schema: *values.Schema, isInMap: true}}

	case kind == reflect.Struct:
		fields := jsonFields(n.goType)
		for _, name := range slices.Sorted(maps.Keys(n.schema.Properties)) {
			isImplicit := n.schema.XEmbeddedResource && name == "metadata" // the server knows its fields
			if fields[name] != nil && !isImplicit {
				children = append(children, schemaNode{path: n.path + "." + name, goType: fields[name], schema: n.schema.Properties[name]})
			}
		}
	}
	return children
}

// remedy says what to write, so that controller-gen gives n a schema that keeps its content.
func (n schemaNode) remedy() string {
	const marker = "// +kubebuilder:pruning:PreserveUnknownFields"
	switch {
	case n.goType == reflect.TypeFor[metav1.ObjectMeta]():
		return "give controller-gen the option crd:generateEmbeddedObjectMeta=true in the Makefile"
	case n.goType.Name() == "JSON" && strings.HasPrefix(n.goType.PkgPath(), "k8s.io/apiextensions-api/"):
		return "import JSON from k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1, even if that is deprecated, " +
			"because controller-gen knows it only by that path. If the value is always an object, you can use runtime.RawExtension instead"
	case n.isInMap:
		return "write " + marker + " above the declaration of that type, or use runtime.RawExtension instead"
	}
	return "write " + marker + " above the field"
}

// keepsUnknownFields reports whether a type decodes itself, and remembers a field that it does not
// declare.
func keepsUnknownFields(t reflect.Type) bool {
	// A decoder may rely on its schema, and panic on this object. It has then kept nothing.
	defer func() { _ = recover() }()

	const unknown = "fieldThatNoTypeDeclares"
	value, decodesItself := reflect.New(t).Interface().(json.Unmarshaler)

	// An Unstructured requires the kind.
	if !decodesItself || value.UnmarshalJSON([]byte(`{"kind": "A", "`+unknown+`": "a"}`)) != nil {
		return false
	}
	encoded, err := json.Marshal(value)
	return err == nil && strings.Contains(string(encoded), unknown)
}

// isEmptyStruct reports whether t is always encoded as {}.
func isEmptyStruct(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	encodesItself := reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]())
	return t.Size() == 0 || (!encodesItself && len(jsonFields(t)) == 0)
}

// jsonFields returns the types of a struct's fields by their JSON names, including inlined ones.
func jsonFields(t reflect.Type) map[string]reflect.Type {
	inlined, own := map[string]reflect.Type{}, map[string]reflect.Type{}
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch inner := withoutPointers(field.Type); {
		case name == "-":
		case name == "" && field.Anonymous && inner.Kind() == reflect.Struct:
			maps.Copy(inlined, jsonFields(inner))
		case field.IsExported():
			own[cmp.Or(name, field.Name)] = field.Type
		}
	}
	maps.Copy(inlined, own)
	return inlined
}

func withoutPointers(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}
