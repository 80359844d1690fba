// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// namespacedKinds are those of a Database and its children, in the order of a restore.
var namespacedKinds = []metav1.TypeMeta{
	{APIVersion: "v1", Kind: "Secret"},
	{APIVersion: "v1", Kind: "PersistentVolumeClaim"},
	{APIVersion: "v1", Kind: "ServiceAccount"},
	{APIVersion: "v1", Kind: "Service"},
	{APIVersion: "apps/v1", Kind: "StatefulSet"},
	{APIVersion: "apps/v1", Kind: "Deployment"},
	{APIVersion: "batch/v1", Kind: "Job"},
	{APIVersion: "autoscaling/v2", Kind: "HorizontalPodAutoscaler"},
	{APIVersion: "data.example.com/v1", Kind: "Database"},
}

// listObjects returns all objects of those kinds in the namespace.
func (f *dataFixture) listObjects() (all []unstructured.Unstructured) {
	for _, kind := range namespacedKinds {
		var list unstructured.UnstructuredList
		list.SetAPIVersion(kind.APIVersion)
		list.SetKind(kind.Kind + "List")
		harness.Must(f, live.List(f.Context(), &list, client.InNamespace(f.ns)))
		all = append(all, list.Items...)
	}
	return all
}

// restore is a step of TestNoDataIsLost. Like a backup tool, it copies the objects to a new
// namespace, except for Jobs and terminating objects. The test continues in that namespace.
func (f *dataFixture) restore() {
	f.Log("restore")
	f.checkData()
	backup := f.listObjects()

	f.ns = createNamespace(f.T)
	for _, obj := range backup {
		if obj.GetKind() == "Job" || obj.GetDeletionTimestamp() != nil {
			continue
		}
		restored := restoredCopy(&obj, f.ns)
		// The cluster may already have created the default ServiceAccount.
		harness.Must(f, client.IgnoreAlreadyExists(live.Create(f.Context(), restored)))

		// From now on, it is the copy of a PVC that must not be lost.
		if _, known := f.pvcUIDs[obj.GetName()]; known {
			f.pvcUIDs[obj.GetName()] = restored.GetUID()
		}
	}
}

// restoredCopy returns obj as a backup tool would restore it: without its UID, owner references
// and status, and not bound to a volume.
func restoredCopy(obj *unstructured.Unstructured, namespace string) *unstructured.Unstructured {
	restored := obj.DeepCopy()
	delete(restored.Object, "metadata")
	delete(restored.Object, "status")
	unstructured.RemoveNestedField(restored.Object, "spec", "volumeName")

	restored.SetNamespace(namespace)
	restored.SetName(obj.GetName())
	restored.SetLabels(obj.GetLabels())
	restored.SetFinalizers(obj.GetFinalizers())
	if obj.GetKind() != "PersistentVolumeClaim" { // a PVC's annotations say that it is bound
		restored.SetAnnotations(obj.GetAnnotations())
	}
	return restored
}
