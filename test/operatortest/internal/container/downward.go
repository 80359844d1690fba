// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// nodeResources stands in for the node's allocatable resources, which the downward API reports for
// a container without limits.
var nodeResources = corev1.ResourceList{
	corev1.ResourceCPU:    resource.MustParse("8"),
	corev1.ResourceMemory: resource.MustParse("32Gi"),
}

// valueOf simulates the downward API for an environment variable of the operator. It returns "" if
// it does not know the value, as for a Secret or a ConfigMap.
func (c *Container) valueOf(source *corev1.EnvVarSource) string {
	switch {
	case source.FieldRef != nil:
		fields := map[string]string{
			"metadata.namespace":      c.project.Pod.Namespace,
			"metadata.name":           c.project.Pod.Container.Name, // stands in for the pod's name
			"spec.serviceAccountName": c.project.Pod.Account,
			"spec.nodeName":           c.project.Pod.Node,
		}
		return fields[source.FieldRef.FieldPath]
	case source.ResourceFieldRef != nil:
		return amountOf(source.ResourceFieldRef, c.project.Pod.Container.Resources)
	}
	return ""
}

// amountOf returns the limit or request that field selects, such as limits.cpu, in units of the
// field's divisor and rounded up.
func amountOf(field *corev1.ResourceFieldSelector, resources corev1.ResourceRequirements) string {
	section, name, _ := strings.Cut(field.Resource, ".")
	amount := resources.Requests[corev1.ResourceName(name)]
	if section == "limits" {
		amount = resources.Limits[corev1.ResourceName(name)]
		if amount.IsZero() {
			amount = nodeResources[corev1.ResourceName(name)]
		}
	}

	divisor := cmp.Or(field.Divisor.MilliValue(), 1000) // the default divisor is 1
	return strconv.FormatInt((amount.MilliValue()+divisor-1)/divisor, 10)
}
