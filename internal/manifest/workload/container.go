// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

import "k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

// Manager is the usual name of the operator's container.
const Manager = "manager"

// Containers returns the containers in the pod template of object. They are not copies.
func Containers(object *unstructured.Unstructured) (containers []map[string]any) {
	field, _, _ := unstructured.NestedFieldNoCopy(object.Object, "spec", "template", "spec", "containers")
	items, _ := field.([]any)
	for _, item := range items {
		if container, ok := item.(map[string]any); ok {
			containers = append(containers, container)
		}
	}
	return containers
}

// Find returns the first container with that name and its workload, or nil for both. It prefers a
// Deployment, because a DaemonSet that ships alongside one is the operator's node agent.
func Find(objects []*unstructured.Unstructured, name string) (workload *unstructured.Unstructured, container map[string]any) {
	for _, kind := range []string{"Deployment.apps", "DaemonSet.apps"} {
		for _, object := range objects {
			for _, container := range Containers(object) {
				if container["name"] == name && object.GroupVersionKind().GroupKind().String() == kind {
					return object, container
				}
			}
		}
	}
	return nil, nil
}
