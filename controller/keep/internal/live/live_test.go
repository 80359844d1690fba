// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package live

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

// newPod returns a fake client, and the Pod that is stored in it.
func newPod() (client.Client, *corev1.Pod) {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}}
	return fake.NewClientBuilder().WithObjects(pod).Build(), pod
}

// emptyCache is a client that ignores the request for a live read, and whose cache has no objects.
type emptyCache struct{ client.Client }

func (emptyCache) Get(_ context.Context, key client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
	return apierrors.NewNotFound(corev1.Resource("pods"), key.Name)
}

// The answer of a cache must not be mistaken for that of the API server.
func TestGetDistrustsAClientThatIgnoresTheRequest(t *testing.T) {
	c, pod := newPod()
	stored := BlankOf(pod)

	expect.ErrorIs(t, "Get", Get(t.Context(), emptyCache{c}, stored), nil)

	expect.Equal(t, "the object was read", stored.GetResourceVersion() != "", true)
}

// The server's response must not overwrite a status that the reconciler has yet to write.
func TestAnnotateKeepsAnUnsavedStatus(t *testing.T) {
	c, pod := newPod()
	pod.Status.Message = "unsaved"

	expect.ErrorIs(t, "Annotate", Annotate(t.Context(), c, pod, "note", "value"), nil)

	stored := BlankOf(pod)
	expect.ErrorIs(t, "Get", c.Get(t.Context(), client.ObjectKeyFromObject(pod), stored), nil)
	expect.Equal(t, "stored annotation", stored.GetAnnotations()["note"], "value")
	expect.Equal(t, "annotation in memory", pod.Annotations["note"], "value")
	expect.Equal(t, "resourceVersion in memory", pod.ResourceVersion, stored.GetResourceVersion())
	expect.Equal(t, "status in memory", pod.Status.Message, "unsaved")
}

// A retry would give a stale object the latest resourceVersion without the latest content.
func TestAnnotateFailsForAStaleObject(t *testing.T) {
	c, pod := newPod()
	stale := pod.DeepCopy()
	expect.ErrorIs(t, "first Annotate", Annotate(t.Context(), c, pod, "note", "first"), nil)

	err := Annotate(t.Context(), c, stale, "note", "second")

	if !apierrors.IsConflict(err) {
		t.Errorf("got the error %v, want a Conflict", err)
	}
	expect.Equal(t, "annotation of the stale object", stale.Annotations["note"], "")
}
