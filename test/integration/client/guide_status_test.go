// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// markFailed is how docs/patching.md writes a status.
func markFailed(ctx context.Context, c client.Client, pod *corev1.Pod) error {
	before := pod.DeepCopy()
	pod.Status.Phase = corev1.PodFailed
	return c.Status().Patch(ctx, pod, client.MergeFrom(before))
}

// The guide's patch must reach the status subresource. A plain Patch would ignore the phase.
func TestGuideStatus(t *testing.T) {
	t.Parallel()
	f := newGuideFixture(t)
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.key.Namespace, Name: "web"},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}}},
	}
	f.must(f.c.Create(t.Context(), pod))

	f.must(markFailed(t.Context(), f.c, pod))

	var stored corev1.Pod
	f.must(f.c.Get(t.Context(), client.ObjectKeyFromObject(pod), &stored))
	if stored.Status.Phase != corev1.PodFailed {
		t.Errorf("the phase is %s, want Failed", stored.Status.Phase)
	}
}
