// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"reflect"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"

	"example.com/preview/api/v1alpha1"
)

// TestFields logs each field that the server does not store as it was sent.
func TestFields(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme)
	lenient, err := client.New(operator.Config, client.Options{})
	must(t, err)

	content := map[string]any{"kind": "A"}
	inList, inMap := []any{content}, map[string]any{"key": content}
	sent := map[string]any{
		"moved": content, "unstructured": content, "own": content, "open": content, "marked": content,
		"list": inList, "markedList": inList,
		"byName": inMap, "markedMap": inMap, "known": inMap, "extension": inMap, "markedType": inMap,
		"empty": map[string]any{},
		"claim": map[string]any{"metadata": map[string]any{"labels": content}, "spec": map[string]any{}},
	}
	obj := readSample(t, "env_v1alpha1_preview.yaml", &unstructured.Unstructured{})
	obj.SetNamespace("default")
	for name, value := range runtime.DeepCopyJSON(sent) {
		must(t, unstructured.SetNestedField(obj.Object, value, "spec", name))
	}

	must(t, lenient.Create(t.Context(), obj))

	for name, value := range sent {
		if stored := obj.Object["spec"].(map[string]any)[name]; !reflect.DeepEqual(stored, value) {
			t.Logf("the server has changed .spec.%s to %v", name, stored)
		}
	}
}
