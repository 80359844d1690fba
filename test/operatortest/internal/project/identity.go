// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// removeIdentity removes server-set metadata and fields that hold UIDs, since none of these values
// can be correct in a new cluster.
func removeIdentity(object *unstructured.Unstructured) {
	remove := func(path ...string) { unstructured.RemoveNestedField(object.Object, path...) }
	for _, field := range []string{
		"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields",
		"deletionTimestamp", "deletionGracePeriodSeconds",
	} {
		remove("metadata", field)
	}

	switch object.GroupVersionKind().GroupKind().String() {
	case "Secret":
		// A token Secret is deleted if this UID does not match its ServiceAccount's.
		remove("metadata", "annotations", corev1.ServiceAccountUIDKey)
	case "PersistentVolume":
		// A bound volume is released if this UID does not match its claim's.
		if As[corev1.PersistentVolume](object).Status.Phase == corev1.VolumeBound {
			remove("spec", "claimRef", "uid")
			remove("spec", "claimRef", "resourceVersion")
		}
	case "Job.batch":
		// A generated selector and its labels contain the Job's old UID, so the server would reject
		// them.
		if manual, _, _ := unstructured.NestedBool(object.Object, "spec", "manualSelector"); manual {
			return
		}
		selector, _, _ := unstructured.NestedStringMap(object.Object, "spec", "selector", "matchLabels")
		for _, label := range []string{batchv1.ControllerUidLabel, "controller-uid"} {
			if selector[label] != "" {
				remove("spec", "selector")
			}
			remove("metadata", "labels", label)
			remove("spec", "template", "metadata", "labels", label)
		}
	}
}
