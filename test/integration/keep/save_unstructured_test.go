// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/controller/keep"
)

func TestSaveStatusOfAnUnstructuredObject(t *testing.T) {
	f := newFixture(t)
	const podYAML = `{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: "web:1"}]}}`
	pod := f.object(podYAML)
	f.must(live.Create(t.Context(), pod))
	outdated := pod.DeepCopy()

	f.must(unstructured.SetNestedField(pod.Object, "begun", "status", "message"))
	for range 2 {
		f.must(keep.SaveStatus(t.Context(), live, pod))
		f.equal(f.field(f.stored(podYAML), "status.message"), `"begun"`)
	}
	f.wantAPIError(keep.SaveStatus(t.Context(), live, outdated.DeepCopy()), metav1.StatusReasonConflict)

	unstructured.RemoveNestedField(pod.Object, "status", "message")
	f.must(keep.SaveStatus(t.Context(), live, pod))
	f.equal(f.field(f.stored(podYAML), "status"), f.field(outdated, "status"))

	f.must(unstructured.SetNestedField(pod.Object, "x", "status", "unknown"))
	f.wantStalled(keep.SaveStatus(t.Context(), live, pod), "Refused", "status.unknown")
	f.equal(f.field(pod, "status"), f.field(outdated, "status"))

	f.must(live.Delete(t.Context(), pod.DeepCopy()))
	f.wantAPIError(keep.SaveStatus(t.Context(), live, pod), metav1.StatusReasonNotFound)
}

func TestSaveStatusWithGoValuesInAnUnstructuredObject(t *testing.T) {
	f := newFixture(t)
	const quotaYAML = `{apiVersion: v1, kind: ResourceQuota, metadata: {name: pods}}`
	quota := f.object(quotaYAML)
	f.must(live.Create(t.Context(), quota))
	quota.Object["status"] = map[string]map[string]int{"used": {"pods": 3}}
	f.must(keep.SaveStatus(t.Context(), live, quota))
	f.equal(f.field(quota, "status.used.pods"), `"3"`)
}
