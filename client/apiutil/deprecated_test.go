// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/expect"
)

// DecodeUnstructured must agree with apimachinery's decoder on valid and invalid documents, and
// leave nothing of the target's previous content.
func TestDecodeUnstructured(t *testing.T) {
	documents := map[string]string{
		"object": `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"}}`,
		"items with and without a kind": `{"apiVersion":"v1","kind":"PodList","metadata":{"resourceVersion":"1"},
			"items":[{"metadata":{"name":"p"}},{"apiVersion":"x/v1","kind":"Own"}]}`,
		"empty items":             `{"apiVersion":"v1","kind":"PodList","items":[]}`,
		"null items":              `{"apiVersion":"v1","kind":"PodList","items":null}`,
		"no items":                `{"apiVersion":"v1","kind":"PodList"}`,
		"generic List":            `{"apiVersion":"v1","kind":"List","items":[{"apiVersion":"v1","kind":"Pod"}]}`,
		"item with an empty kind": `{"apiVersion":"v1","kind":"PodList","items":[{"kind":""}]}`,
		"item is not an object":   `{"apiVersion":"v1","kind":"PodList","items":[1]}`,
		"items is not an array":   `{"apiVersion":"v1","kind":"PodList","items":{}}`,
		"no List suffix":          `{"apiVersion":"v1","kind":"Odd","items":[{}]}`,
		"object without a kind":   `{"metadata":{}}`,
		"list without a kind":     `{"items":[]}`,
	}
	for name, text := range documents {
		t.Run(name+"/into an object", func(t *testing.T) {
			used := &unstructured.Unstructured{Object: map[string]any{"old": true}}
			compareWithApimachinery(t, text, used, &unstructured.Unstructured{})
		})
		t.Run(name+"/into a list", func(t *testing.T) {
			used := &unstructured.UnstructuredList{Object: map[string]any{"old": true}}
			compareWithApimachinery(t, text, used, &unstructured.UnstructuredList{})
		})
	}
}

// compareWithApimachinery decodes text into got with DecodeUnstructured, and into want with
// apimachinery's decoder. It checks that the results are the same.
func compareWithApimachinery(t *testing.T, text string, got, want runtime.Object) {
	t.Helper()
	_, _, wantErr := unstructured.UnstructuredJSONScheme.Decode([]byte(text), nil, want)

	err := DecodeUnstructured([]byte(text), got)

	expect.Equal(t, "error", fmt.Sprint(err), fmt.Sprint(wantErr))
	expect.Equal(t, "IsMissingKind", runtime.IsMissingKind(err), runtime.IsMissingKind(wantErr))
	if wantErr == nil {
		expect.Equal(t, "decoded content", got, want)
	}
}

// A Go type determines the kind only as long as it is registered for a single kind.
func TestTypeWithSeveralKinds(t *testing.T) {
	scheme := runtime.NewScheme()

	scheme.AddKnownTypeWithName(corev1.SchemeGroupVersion.WithKind("First"), &corev1.Pod{})
	expect.Equal(t, "TypeTellsKind with one kind", TypeTellsKind(&corev1.Pod{}, scheme), true)

	scheme.AddKnownTypeWithName(corev1.SchemeGroupVersion.WithKind("Second"), &corev1.Pod{})
	expect.Equal(t, "TypeTellsKind with two kinds", TypeTellsKind(&corev1.Pod{}, scheme), false)
}

func ExampleTypeTellsKind() {
	fmt.Println(TypeTellsKind(&corev1.Pod{}, nil), TypeTellsKind(&unstructured.Unstructured{}, nil))
	// Output: true false
}

func ExampleDecodeUnstructured() {
	pod := &unstructured.Unstructured{}
	if err := DecodeUnstructured([]byte(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web","generation":9007199254740993}}`), pod); err != nil {
		panic(err)
	}
	fmt.Println(pod.GetName(), pod.GetGeneration())
	// Output: web 9007199254740993
}
