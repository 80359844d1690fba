// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"cmp"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// simulatedNode is the name of the embedded cluster's node.
const simulatedNode = "node-1"

// nodeResources stand in for the limits that a container lacks, as its node's do in a pod.
var nodeResources = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("8"), corev1.ResourceMemory: resource.MustParse("32Gi")}

// valueOf returns what the kubelet would give a variable of the operator, or "" if that is not known here.
func (m *manifests) valueOf(from *corev1.EnvVarSource) string {
	switch {
	case from.FieldRef != nil:
		fields := map[string]string{
			"metadata.namespace": m.namespace, "metadata.name": m.container.Name, "spec.serviceAccountName": m.account, "spec.nodeName": m.node,
		}
		return fields[from.FieldRef.FieldPath]
	case from.ResourceFieldRef != nil:
		return amountOf(from.ResourceFieldRef, m.container.Resources)
	}
	return ""
}

// amountOf returns a limit or a request in units of the divisor, rounded up.
func amountOf(field *corev1.ResourceFieldSelector, resources corev1.ResourceRequirements) string {
	list, name, _ := strings.Cut(field.Resource, ".")
	amount := resources.Requests[corev1.ResourceName(name)]
	if list == "limits" {
		if amount = resources.Limits[corev1.ResourceName(name)]; amount.IsZero() {
			amount = nodeResources[corev1.ResourceName(name)]
		}
	}
	divisor := cmp.Or(field.Divisor.MilliValue(), 1000)
	return strconv.FormatInt((amount.MilliValue()+divisor-1)/divisor, 10)
}
