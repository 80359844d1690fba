// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// playControllers does what a stock server lacks the controllers for: it binds claims and collects garbage.
func (w *world) playControllers() {
	if hasCluster {
		return
	}
	all := w.objects()
	owners := map[types.UID]*unstructured.Unstructured{}
	for i := range all {
		owners[all[i].GetUID()] = &all[i]
	}
	for _, obj := range all {
		if obj.GetName() == backupName {
			w.bind()
		}
		for _, ref := range obj.GetOwnerReferences() {
			w.collect(obj.DeepCopy(), owners[ref.UID])
		}
	}
	for _, obj := range all {
		rest := slices.DeleteFunc(obj.GetFinalizers(), func(name string) bool {
			return name == metav1.FinalizerOrphanDependents || name == metav1.FinalizerDeleteDependents
		})
		if len(rest) < len(obj.GetFinalizers()) {
			done := obj.DeepCopy()
			done.SetFinalizers(rest)
			harness.Must(w, client.IgnoreNotFound(live.Patch(w.Context(), done, client.MergeFrom(&obj))))
		}
	}
}

// bind gives the claim for backups the size that it asks for.
func (w *world) bind() {
	claim := w.claim(backupName)
	read(w.T, claim)
	claim.Status.Phase = corev1.ClaimBound
	claim.Status.Capacity = claim.Spec.Resources.Requests
	harness.Must(w, live.Status().Update(w.Context(), claim))
}

// collect deletes or orphans a dependent if its owner, which is nil if it is gone, asks for that.
func (w *world) collect(dependent, owner *unstructured.Unstructured) {
	switch {
	case owner == nil || slices.Contains(owner.GetFinalizers(), metav1.FinalizerDeleteDependents):
		harness.Must(w, live.Delete(w.Context(), dependent))
	case slices.Contains(owner.GetFinalizers(), metav1.FinalizerOrphanDependents):
		harness.Must(w, merge(w.T, dependent, `{"metadata":{"ownerReferences":null}}`))
	}
}
