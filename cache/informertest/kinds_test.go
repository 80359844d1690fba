// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package informertest_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/informertest"
)

// If a Go type is registered under several kinds, its informer belongs to the first of them.
func TestTypeWithSeveralKinds(t *testing.T) {
	firstKind := corev1.SchemeGroupVersion.WithKind("Pod")
	secondKind := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Pod"}
	fake := &informertest.FakeInformers{Scheme: runtime.NewScheme()}
	fake.Scheme.AddKnownTypeWithName(firstKind, &corev1.Pod{})
	fake.Scheme.AddKnownTypeWithName(secondKind, &corev1.Pod{})

	informer, err := fake.FakeInformerFor(t.Context(), &corev1.Pod{})
	requireNoError(t, err)

	if fake.InformersByGVK[firstKind] != informer {
		t.Errorf("InformersByGVK is %v, want the returned informer under %v", fake.InformersByGVK, firstKind)
	}
}
