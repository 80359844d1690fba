// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
)

// NeedsJSON reports whether obj must be converted through JSON, which is the case unless it is
// unstructured or points to a type from k8s.io/api or k8s.io/apimachinery.
func NeedsJSON(obj any) bool {
	if _, ok := obj.(runtime.Unstructured); ok {
		return false
	}

	t := reflect.TypeOf(obj)
	if t == nil || t.Kind() != reflect.Pointer {
		return true
	}
	path := t.Elem().PkgPath()
	return !strings.HasPrefix(path, "k8s.io/api/") && !strings.HasPrefix(path, "k8s.io/apimachinery/")
}

// ToUnstructured returns the content of obj. If obj is unstructured, the map is not a copy.
func ToUnstructured(obj any) (map[string]any, error) {
	if !NeedsJSON(obj) {
		return runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	}

	var content map[string]any
	err := copyAsJSON(obj, &content)
	return content, err
}

// FromUnstructured decodes content into obj, which must point to an empty object.
func FromUnstructured(content map[string]any, obj any) error {
	if !NeedsJSON(obj) {
		return runtime.DefaultUnstructuredConverter.FromUnstructured(content, obj)
	}
	return copyAsJSON(content, obj)
}

func copyAsJSON(from, to any) error {
	data, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, to)
}
