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

// simulateControllers lets TestNoDataIsLost run on a plain kube-apiserver, which has no
// controllers. It makes one pass of the volume controller and the garbage collector over the
// namespace. In the simulated cluster, it does nothing.
func (f *dataFixture) simulateControllers() {
	if hasCluster {
		return
	}

	objects := f.listObjects()
	byUID := map[types.UID]*unstructured.Unstructured{}
	for i := range objects {
		byUID[objects[i].GetUID()] = &objects[i]
	}

	for _, obj := range objects {
		if obj.GetName() == backupPVCName {
			f.bindBackupPVC()
		}
		for _, ref := range obj.GetOwnerReferences() {
			f.collectGarbage(obj.DeepCopy(), byUID[ref.UID])
		}
	}

	// All dependents are handled now, so their deleted owners can go.
	for _, obj := range objects {
		f.removeCollectorFinalizers(&obj)
	}
}

// removeCollectorFinalizers removes the finalizers that an orphaning or foreground deletion adds.
func (f *dataFixture) removeCollectorFinalizers(obj *unstructured.Unstructured) {
	remaining := slices.DeleteFunc(obj.GetFinalizers(), func(name string) bool {
		return name == metav1.FinalizerOrphanDependents || name == metav1.FinalizerDeleteDependents
	})
	if len(remaining) == len(obj.GetFinalizers()) {
		return
	}

	released := obj.DeepCopy()
	released.SetFinalizers(remaining)
	harness.Must(f, client.IgnoreNotFound(live.Patch(f.Context(), released, client.MergeFrom(obj))))
}

// bindBackupPVC marks the PVC for backups as bound, with the size that it asks for.
func (f *dataFixture) bindBackupPVC() {
	claim := f.pvc(backupPVCName)
	readIfExists(f.T, claim)
	claim.Status.Phase = corev1.ClaimBound
	claim.Status.Capacity = claim.Spec.Resources.Requests
	harness.Must(f, live.Status().Update(f.Context(), claim))
}

// collectGarbage deletes a dependent whose owner is gone (nil) or is being deleted in the
// foreground. If the owner's deletion asks for orphans, it removes the owner references instead.
func (f *dataFixture) collectGarbage(dependent, owner *unstructured.Unstructured) {
	switch {
	case owner == nil || slices.Contains(owner.GetFinalizers(), metav1.FinalizerDeleteDependents):
		harness.Must(f, live.Delete(f.Context(), dependent))
	case slices.Contains(owner.GetFinalizers(), metav1.FinalizerOrphanDependents):
		harness.Must(f, mergePatch(f.T, dependent, `{"metadata":{"ownerReferences":null}}`))
	}
}
