// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"context"
	"time"

	core "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/kubernetes/pkg/util/taints"
)

// This file does what kube-controller-manager does about pods for which no kubelet reports. Its pod garbage collector is not
// used, because that imports cAdvisor and much of the kubelet.

// orphanLimit is how long a pod may be on a node that is not there: the node may have been created a moment ago.
const orphanLimit = time.Second

// removeOrphan removes a pod whose node is not there.
func (k *Kubelets) removeOrphan(ctx context.Context, pod *core.Pod) (time.Duration, error) {
	c := clock{now: time.Now()}
	since := pod.CreationTimestamp
	if _, bound := podutil.GetPodCondition(&pod.Status, core.PodScheduled); bound != nil && since.Before(&bound.LastTransitionTime) {
		since = bound.LastTransitionTime
	}
	if !c.passed(since, orphanLimit) {
		return c.next, nil
	}
	return 0, k.collect(ctx, pod, core.PodCondition{Type: core.DisruptionTarget, Status: core.ConditionTrue,
		Reason: "DeletionByPodGC", Message: "PodGC: node no longer exists", ObservedGeneration: pod.Generation})
}

// collect fails a pod with these conditions and removes it. A Job may keep its finalizer on a pod until that has failed.
func (k *Kubelets) collect(ctx context.Context, pod *core.Pod, conditions ...core.PodCondition) error {
	if !podutil.IsPodTerminal(pod) {
		status := pod.Status.DeepCopy()
		status.Phase, status.ObservedGeneration = core.PodFailed, podutil.CalculatePodStatusObservedGeneration(pod)
		for _, c := range conditions {
			podutil.UpdatePodCondition(status, &c)
		}
		if err := updateStatus(ctx, k.manager, pod, status); err != nil {
			return err
		}
	}
	return remove(ctx, k.manager, pod)
}

// outOfService reports whether somebody has declared that the pods of an unreachable node do not run.
func outOfService(n *core.Node) bool {
	return taints.TaintKeyExists(n.Spec.Taints, core.TaintNodeOutOfService)
}

// markNotReady marks a pod whose node does not answer as not ready.
func (k *Kubelets) markNotReady(ctx context.Context, pod *core.Pod) error {
	status := pod.Status.DeepCopy()
	_, ready := podutil.GetPodCondition(status, core.PodReady)
	if ready == nil || ready.Status != core.ConditionTrue {
		return nil
	}
	lost := *ready
	lost.Status, lost.Reason = core.ConditionFalse, "NodeNotReady"
	podutil.UpdatePodCondition(status, &lost)
	return updateStatus(ctx, k.manager, pod, status)
}
