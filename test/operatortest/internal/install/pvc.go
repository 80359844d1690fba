// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

const (
	// bindCompleted marks a bound PVC. If its volume does not exist, the PVC counts as lost.
	bindCompleted = "pv.kubernetes.io/bind-completed"
	// selectedNode names the node for a PVC's new volume, which is provisioned only if the node
	// exists.
	selectedNode = "volume.kubernetes.io/selected-node"

	// The simulated cluster starts with this StorageClass, and runs only this provisioner.
	simulatedClass       = "standard"
	simulatedProvisioner = "wherry.dev/simulated"
)

// adaptPVC adjusts a PVC from test/prerequisites, which may have been exported from another
// cluster, so that it can bind in this one. If it cannot, adaptPVC logs a warning.
func (i *Installer) adaptPVC(object *unstructured.Unstructured) {
	pvc := project.As[corev1.PersistentVolumeClaim](object)
	volume := pvc.Spec.VolumeName
	if pvc.Annotations[bindCompleted] != "" {
		unstructured.RemoveNestedField(object.Object, "metadata", "annotations", bindCompleted)
		if !i.project.Has("PersistentVolume", "", volume) {
			unstructured.RemoveNestedField(object.Object, "spec", "volumeName")
			i.warn(object, "is installed without its volumeName, because this cluster has no volume "+volume)
			volume = ""
		}
	}
	if volume != "" {
		return // nothing has to be provisioned
	}

	// Rewrite the annotation rather than removing it, or a WaitForFirstConsumer class would wait
	// for a pod.
	if node := pvc.Annotations[selectedNode]; node != "" && node != project.SimulatedNode && !i.project.Has("Node", "", node) {
		_ = unstructured.SetNestedField(object.Object, project.SimulatedNode, "metadata", "annotations", selectedNode) // the map exists
		i.warn(object, fmt.Sprintf("is installed with the selected-node %s, because this cluster has no node %s", project.SimulatedNode, node))
	}

	if class := pvc.Spec.StorageClassName; class != nil && *class != "" && !i.providesVolumes(*class) {
		i.warn(object, fmt.Sprintf("stays Pending unless the StorageClass %s exists with the provisioner %s: "+
			"put such a class into test/prerequisites", *class, simulatedProvisioner))
	}
}

// providesVolumes reports whether a StorageClass has a volume, or a provisioner that runs here.
func (i *Installer) providesVolumes(class string) bool {
	for _, object := range i.project.Objects {
		switch object.GetKind() {
		case "StorageClass":
			if object.GetName() == class && project.As[storagev1.StorageClass](object).Provisioner == simulatedProvisioner {
				return true
			}
		case "PersistentVolume":
			if project.As[corev1.PersistentVolume](object).Spec.StorageClassName == class {
				return true
			}
		}
	}
	return class == simulatedClass
}
