// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

// Fill gives a JSON object every field of its schema, and a label. The values that it has stay. The fields in except, such as
// "spec.old", are removed instead; a path goes through lists and maps without naming an item.
func Fill(object map[string]any, schema *apiextensionsv1.JSONSchemaProps, except []string) {
	text := apiextensionsv1.JSONSchemaProps{Type: "string"}
	labels := apiextensionsv1.JSONSchemaProps{Type: "object", AdditionalProperties: &apiextensionsv1.JSONSchemaPropsOrBool{Schema: &text}}
	schema = schema.DeepCopy()
	if schema.Properties == nil {
		schema.Properties = map[string]apiextensionsv1.JSONSchemaProps{}
	}
	schema.Properties["metadata"] = apiextensionsv1.JSONSchemaProps{Type: "object", Properties: map[string]apiextensionsv1.JSONSchemaProps{"labels": labels}}
	(&filler{except: except}).object(object, schema, "")
}

// filler makes values that differ from their neighbours', so that a field does not pass for another.
type filler struct {
	except []string
	count  int64
}

func (f *filler) value(have any, schema *apiextensionsv1.JSONSchemaProps, path string) any {
	switch fields, _ := have.(map[string]any); {
	case schema.Type == "array" && schema.Items != nil && schema.Items.Schema != nil:
		items, _ := have.([]any)
		if len(items) == 0 {
			items = []any{nil}
		}
		for i := range items {
			items[i] = f.value(items[i], schema.Items.Schema, path)
		}
		return items
	case schema.Type == "object":
		if fields == nil {
			fields = map[string]any{}
		}
		return f.object(fields, schema, path)
	case have != nil && have != "":
		return have
	}
	return f.scalar(schema)
}

func (f *filler) object(fields map[string]any, schema *apiextensionsv1.JSONSchemaProps, path string) map[string]any {
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		below := strings.TrimPrefix(path+"."+name, ".")
		if slices.Contains(f.except, below) {
			delete(fields, name)
			continue
		}
		fields[name] = f.value(fields[name], new(schema.Properties[name]), below)
	}
	if entry := schema.AdditionalProperties; entry != nil && entry.Schema != nil {
		if len(fields) == 0 {
			fields["key"] = nil
		}
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			fields[key] = f.value(fields[key], entry.Schema, path)
		}
	}
	return fields
}

func (f *filler) scalar(schema *apiextensionsv1.JSONSchemaProps) (value any) {
	f.count = f.count%59 + 1
	switch {
	case len(schema.Enum) > 0:
		_ = json.Unmarshal(schema.Enum[len(schema.Enum)-1].Raw, &value) // it was read from JSON
		return value
	case schema.Type == "boolean":
		return true
	case schema.Type == "integer" || schema.Type == "number" || schema.XIntOrString:
		return f.count
	case schema.Format == "date-time":
		return fmt.Sprintf("2026-01-01T00:00:%02d.000000Z", f.count) // a MicroTime needs the fraction, and a Time accepts it
	case schema.Format == "byte":
		return "Ynl0ZQ=="
	}
	return fmt.Sprintf("%ds", f.count) // the schema of a Duration says only that it is a string
}
