// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// namespacedKinds are those of a Database and its children, in the order of a restore.
var namespacedKinds = [][2]string{
	{"v1", "Secret"}, {"v1", "PersistentVolumeClaim"}, {"v1", "ServiceAccount"}, {"v1", "Service"}, {"apps/v1", "StatefulSet"},
	{"apps/v1", "Deployment"}, {"batch/v1", "Job"}, {"autoscaling/v2", "HorizontalPodAutoscaler"}, {"data.example.com/v1", "Database"},
}

// objects returns all objects of those kinds in the namespace.
func (w *world) objects() (all []unstructured.Unstructured) {
	for _, kind := range namespacedKinds {
		var list unstructured.UnstructuredList
		list.SetAPIVersion(kind[0])
		list.SetKind(kind[1] + "List")
		harness.Must(w, live.List(w.Context(), &list, client.InNamespace(w.ns)))
		all = append(all, list.Items...)
	}
	return all
}

// restore goes on in a new namespace with copies of the objects. Like a backup tool, it drops owner references, status and Jobs.
func (w *world) restore() {
	w.Log("restore")
	w.checkData()
	backup := w.objects()
	w.ns = newNamespace(w.T)
	for _, obj := range backup {
		if obj.GetKind() == "Job" || obj.GetDeletionTimestamp() != nil {
			continue
		}
		restored := &unstructured.Unstructured{Object: obj.DeepCopy().Object}
		delete(restored.Object, "metadata")
		delete(restored.Object, "status")
		unstructured.RemoveNestedField(restored.Object, "spec", "volumeName")
		restored.SetNamespace(w.ns)
		restored.SetName(obj.GetName())
		restored.SetLabels(obj.GetLabels())
		restored.SetFinalizers(obj.GetFinalizers())
		if obj.GetKind() != "PersistentVolumeClaim" { // those of a claim say that it is bound
			restored.SetAnnotations(obj.GetAnnotations())
		}
		harness.Must(w, client.IgnoreAlreadyExists(live.Create(w.Context(), restored)))
		if _, known := w.claims[obj.GetName()]; known {
			w.claims[obj.GetName()] = restored.GetUID()
		}
	}
}
