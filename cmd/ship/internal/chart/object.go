// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/yamlstream"
)

const crdKind = "CustomResourceDefinition"

type (
	object = unstructured.Unstructured // a whole Kubernetes object
	fields = map[string]any            // a JSON object, such as a pod spec
)

// parse returns the objects in a YAML stream. It skips empty documents.
func parse(text []byte) ([]*object, error) { return yamlstream.Decode[object](text) }

// find returns the maps at a dot-separated path in value, such as webhooks.clientConfig. Where the
// path leads through a list, find follows it into every item. The maps are not copies, so changing
// them changes value.
func find(value any, path string) (found []fields) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			found = append(found, find(item, path)...)
		}
	case fields:
		if path == "" {
			return []fields{value}
		}
		key, rest, _ := strings.Cut(path, ".")
		return find(value[key], rest)
	}
	return found
}

// textAt returns the string at path in f, or "" if there is none.
func textAt(f fields, path ...string) string {
	text, _, _ := unstructured.NestedString(f, path...)
	return text
}

// describe returns the kind, namespace and name of o, as in "Role a/b".
func describe(o *object) string {
	return o.GetKind() + " " + strings.TrimPrefix(o.GetNamespace()+"/"+o.GetName(), "/")
}
