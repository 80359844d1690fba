// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"fmt"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

func TestDecodeUnstructured(t *testing.T) {
	for _, document := range []string{
		`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"}}`,
		`{"apiVersion":"v1","kind":"PodList","metadata":{"resourceVersion":"1"},"items":[{"metadata":{"name":"p"}},{"apiVersion":"x/v1","kind":"Own"}]}`,
		`{"apiVersion":"v1","kind":"PodList","items":[]}`, `{"apiVersion":"v1","kind":"PodList","items":null}`, `{"apiVersion":"v1","kind":"PodList"}`,
		`{"apiVersion":"v1","kind":"List","items":[{"apiVersion":"v1","kind":"Pod"}]}`,
		`{"apiVersion":"v1","kind":"PodList","items":[{"kind":""}]}`, `{"apiVersion":"v1","kind":"PodList","items":[1]}`, `{"apiVersion":"v1","kind":"PodList","items":{}}`,
		`{"apiVersion":"v1","kind":"Odd","items":[{}]}`, `{"metadata":{}}`, `{"items":[]}`,
	} {
		for _, targets := range [][2]runtime.Object{
			{&unstructured.Unstructured{}, &unstructured.Unstructured{Object: map[string]any{"old": true}}},
			{&unstructured.UnstructuredList{}, &unstructured.UnstructuredList{Object: map[string]any{"old": true}}},
		} {
			_, _, wantErr := unstructured.UnstructuredJSONScheme.Decode([]byte(document), nil, targets[0])
			err := DecodeUnstructured([]byte(document), targets[1])
			if (err != nil) != (wantErr != nil) || runtime.IsMissingKind(err) != runtime.IsMissingKind(wantErr) {
				t.Errorf("%s into %T: %v, want %v", document, targets[0], err, wantErr)
			}
			if wantErr == nil && !reflect.DeepEqual(targets[1], targets[0]) {
				t.Errorf("%s: %#v, want %#v", document, targets[1], targets[0])
			}
		}
	}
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

func TestTypeWithSeveralKinds(t *testing.T) {
	scheme := runtime.NewScheme()
	for _, kind := range []string{"First", "Second"} {
		scheme.AddKnownTypeWithName(corev1.SchemeGroupVersion.WithKind(kind), &corev1.Pod{})
		if got := TypeTellsKind(&corev1.Pod{}, scheme); got != (kind == "First") {
			t.Errorf("got %t after %s was registered", got, kind)
		}
	}
}
