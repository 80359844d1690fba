// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
)

const crdKind = "CustomResourceDefinition"

type (
	object = unstructured.Unstructured
	fields = map[string]any
)

// parse returns the objects of a YAML stream.
func parse(text []byte) (all []*object, err error) {
	for decoder := yaml.NewYAMLToJSONDecoder(bytes.NewReader(text)); ; {
		var o *object
		if err := decoder.Decode(&o); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if o != nil {
			all = append(all, o)
		}
	}
}

// find returns the maps at a path such as webhooks.clientConfig, without copying them. It looks into every item of a list.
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

// textAt returns the string at a path, or "".
func textAt(f fields, path ...string) string {
	text, _, _ := unstructured.NestedString(f, path...)
	return text
}

// describe returns a text that identifies an object, such as "Role a/b".
func describe(o *object) string {
	return o.GetKind() + " " + strings.TrimPrefix(o.GetNamespace()+"/"+o.GetName(), "/")
}
