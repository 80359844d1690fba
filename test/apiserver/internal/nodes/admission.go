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

// admit simulates the kubelet's admission check, and reports whether pod may run on its node. If
// not, it marks the pod as failed. A pod that has already started or finished is not checked again.
func (k *Kubelets) admit(ctx context.Context, pod *core.Pod, cachedNode *core.Node) (bool, error) {
	if pod.Status.StartTime != nil || podutil.IsPodTerminal(pod) {
		return true, nil
	}
	if reason, _ := rejection(pod, cachedNode); reason == "" {
		return true, nil
	}

	// A rejection is final, so confirm it against the live node. The cache may be missing a change
	// that was made just before the pod was created.
	node, err := k.kubelet.CoreV1().Nodes().Get(ctx, cachedNode.Name, metav1.GetOptions{})
	if err != nil {
		return false, err
	}
	Register(node, metav1.Now()) // fills in what a kubelet would report, only in this copy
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

// rejection returns the reason and message with which a kubelet would reject pod, or empty strings
// if there is none. It checks the operating system, the resource requests and the node affinity, as
// if pod were alone on node.
//
// These checks can't be left to the scheduler, which ignores spec.os and never sees pods that are
// created with spec.nodeName.
func rejection(pod *core.Pod, node *core.Node) (reason, message string) {
	if os := pod.Spec.OS; os != nil && string(os.Name) != node.Labels[core.LabelOSStable] {
		return "PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS"
	}

	requests := resource.PodRequests(pod, resource.PodResourcesOptions{})
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		if capacity, known := node.Status.Allocatable[name]; known && capacity.Cmp(requests[name]) < 0 {
			return "OutOf" + string(name), fmt.Sprintf("Node didn't have enough resource: %s, requested: %s, capacity: %s",
				name, new(requests[name]), &capacity)
		}
	}

	// The error can be ignored, because an invalid term matches no node.
	if matches, _ := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node); !matches {
		return "NodeAffinity", "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector"
	}
	return "", ""
}
