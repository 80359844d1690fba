// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"context"
	"fmt"
	"maps"
	"slices"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/resource"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

// admit reports whether a pod may run on its node, and fails a new one that may not.
func (k *Kubelets) admit(ctx context.Context, pod *core.Pod, cached *core.Node) (bool, error) {
	if pod.Status.StartTime != nil || podutil.IsPodTerminal(pod) {
		return true, nil
	}
	if reason, _ := rejection(pod, cached); reason == "" {
		return true, nil
	}
	// A rejection is final, and the node may have been changed just before the pod was created.
	node, err := k.kubelet.CoreV1().Nodes().Get(ctx, cached.Name, metav1.GetOptions{})
	if err != nil {
		return false, err
	}
	Register(node, metav1.Now())
	reason, message := rejection(pod, node)
	if reason == "" {
		return true, nil
	}
	status := pod.Status.DeepCopy()
	status.Phase, status.Reason, status.Message = core.PodFailed, reason, "Pod was rejected: "+message
	status.StartTime, status.ObservedGeneration = new(metav1.Now()), podutil.CalculatePodStatusObservedGeneration(pod)
	k.events.Event(pod, core.EventTypeWarning, reason, message)
	return false, updateStatus(ctx, k.kubelet, pod, status)
}

// rejection returns why a pod could not run on a node even if it was alone there. The scheduler does not see pods that name
// their node, and ignores spec.os.
func rejection(pod *core.Pod, node *core.Node) (reason, message string) {
	if os := pod.Spec.OS; os != nil && string(os.Name) != node.Labels[core.LabelOSStable] {
		return "PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS"
	}
	requests := resource.PodRequests(pod, resource.PodResourcesOptions{})
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		if size, known := node.Status.Allocatable[name]; known && size.Cmp(requests[name]) < 0 {
			return "OutOf" + string(name), fmt.Sprintf("Node didn't have enough resource: %s, requested: %s, capacity: %s", name, new(requests[name]), &size)
		}
	}
	if matches, _ := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node); !matches { // an invalid term matches nothing
		return "NodeAffinity", "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector"
	}
	return "", ""
}
