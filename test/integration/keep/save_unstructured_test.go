// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/controller/keep"
)

// SaveStatus gives an unstructured object the same guarantees as a typed one.
func TestSaveStatusOfAnUnstructuredObject(t *testing.T) {
	f := newFixture(t)
	pod := f.object(podYAML)
	f.create(pod)
	staleCopy := pod.DeepCopy()
	originalStatus := f.fieldJSON(pod, "status")

	// A field is saved. The object stays up to date, so it can be saved again.
	f.must(unstructured.SetNestedField(pod.Object, "begun", "status", "message"))
	for range 2 {
		f.must(keep.SaveStatus(t.Context(), liveClient, pod))
		f.wantField(f.getStored(podYAML), "status.message", `"begun"`)
	}

	// A stale copy cannot be saved.
	err := keep.SaveStatus(t.Context(), liveClient, staleCopy)
	f.wantAPIError(err, metav1.StatusReasonConflict)

	// A removed field is removed on the server too.
	unstructured.RemoveNestedField(pod.Object, "status", "message")
	f.must(keep.SaveStatus(t.Context(), liveClient, pod))
	f.wantField(f.getStored(podYAML), "status", originalStatus)

	// A field that the server would drop is an error, and the object gets its stored status back.
	f.must(unstructured.SetNestedField(pod.Object, "x", "status", "unknown"))
	err = keep.SaveStatus(t.Context(), liveClient, pod)
	f.wantStalled(err, "Refused", "status.unknown")
	f.wantField(pod, "status", originalStatus)

	// A deleted object cannot be saved.
	f.delete(pod.DeepCopy())
	err = keep.SaveStatus(t.Context(), liveClient, pod)
	f.wantAPIError(err, metav1.StatusReasonNotFound)
}

// A hand-built status may have Go types, such as int, on which Unstructured.DeepCopy panics.
func TestSaveStatusWithGoValuesInAnUnstructuredObject(t *testing.T) {
	f := newFixture(t)
	quota := f.object(`{apiVersion: v1, kind: ResourceQuota, metadata: {name: pods}}`)
	f.create(quota)
	quota.Object["status"] = map[string]map[string]int{"used": {"pods": 3}}

	f.must(keep.SaveStatus(t.Context(), liveClient, quota))

	f.wantField(quota, "status.used.pods", `"3"`) // the server returns a quantity as a string
}
