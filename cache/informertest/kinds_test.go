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

func TestTypeWithSeveralKinds(t *testing.T) {
	first := corev1.SchemeGroupVersion.WithKind("Pod")
	fake := &informertest.FakeInformers{Scheme: runtime.NewScheme()}
	fake.Scheme.AddKnownTypeWithName(first, &corev1.Pod{})
	fake.Scheme.AddKnownTypeWithName(schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Pod"}, &corev1.Pod{})
	informer, err := fake.FakeInformerFor(t.Context(), &corev1.Pod{})
	if err != nil || fake.InformersByGVK[first] != informer {
		t.Fatalf("got the error %v and the informers %v, want one of %v", err, fake.InformersByGVK, first)
	}
}
