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

// This file handles pods whose node is missing or unreachable, as kube-controller-manager would.
// Kubernetes' own pod garbage collector is not used, because it imports cAdvisor and much of the
// kubelet.

// orphanLimit is how long a pod may stay bound to a node that is not in the cache. This grace
// period allows for a node that has only just been created.
const orphanLimit = time.Second

// removeOrphan deletes a pod whose node does not exist. If the pod was bound less than orphanLimit
// ago, removeOrphan instead returns how long to wait before the next attempt.
func (k *Kubelets) removeOrphan(ctx context.Context, pod *core.Pod) (time.Duration, error) {
	c := clock{now: time.Now()}
	boundAt := pod.CreationTimestamp
	if _, cond := podutil.GetPodCondition(&pod.Status, core.PodScheduled); cond != nil && boundAt.Before(&cond.LastTransitionTime) {
		boundAt = cond.LastTransitionTime
	}
	if !c.passed(boundAt, orphanLimit) {
		return c.next, nil
	}

	return 0, k.collect(ctx, pod, core.PodCondition{
		Type:               core.DisruptionTarget,
		Status:             core.ConditionTrue,
		Reason:             "DeletionByPodGC",
		Message:            "PodGC: node no longer exists",
		ObservedGeneration: pod.Generation,
	})
}

// collect deletes pod, as Kubernetes' pod garbage collector would. If the pod has not finished,
// collect first marks it as failed and sets the given conditions, because a Job may not remove its
// finalizer from the pod until the pod has finished.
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

// outOfService reports whether n has the out-of-service taint, which users set to declare that an
// unreachable node's pods are no longer running.
func outOfService(n *core.Node) bool {
	return taints.TaintKeyExists(n.Spec.Taints, core.TaintNodeOutOfService)
}

// markNotReady sets the Ready condition to False on a ready pod whose node is unreachable.
func (k *Kubelets) markNotReady(ctx context.Context, pod *core.Pod) error {
	status := pod.Status.DeepCopy()
	_, ready := podutil.GetPodCondition(status, core.PodReady)
	if ready == nil || ready.Status != core.ConditionTrue {
		return nil
	}

	notReady := *ready
	notReady.Status, notReady.Reason = core.ConditionFalse, "NodeNotReady"
	podutil.UpdatePodCondition(status, &notReady)
	return updateStatus(ctx, k.manager, pod, status)
}
