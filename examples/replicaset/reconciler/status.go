// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/client"
)

// finished reports whether all containers of a pod have ended for good.
func finished(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// active reports whether a pod counts as a replica: it is neither finished nor being deleted.
func active(pod *corev1.Pod) bool { return pod.DeletionTimestamp == nil && !finished(pod) }

// terminating returns the number of pods of rs that are being deleted.
func terminating(rs *appsv1.ReplicaSet, selector labels.Selector, pods []corev1.Pod) (n int32) {
	for i := range pods {
		pod := &pods[i]
		if pod.DeletionTimestamp != nil && !finished(pod) && metav1.IsControlledBy(pod, rs) && matches(selector, pod) {
			n++
		}
	}
	return n
}

// observe returns the new status of rs, and the time until the next ready pod becomes available, or zero.
func observe(rs *appsv1.ReplicaSet, running []corev1.Pod, leaving int32, failure error, now time.Time) (status appsv1.ReplicaSetStatus, next time.Duration) {
	status = *rs.Status.DeepCopy()
	status.ObservedGeneration = rs.Generation
	status.Replicas = int32(len(running))
	// Servers before 1.35 drop this field. Writing a zero to them would look like a change in every reconcile.
	if leaving > 0 || rs.Status.TerminatingReplicas != nil || rs.Status.ObservedGeneration == 0 {
		status.TerminatingReplicas = &leaving
	}
	status.ReadyReplicas, status.FullyLabeledReplicas, status.AvailableReplicas = 0, 0, 0
	template := labels.SelectorFromSet(rs.Spec.Template.Labels)
	for i := range running {
		pod := &running[i]
		if template.Matches(labels.Set(pod.Labels)) {
			status.FullyLabeledReplicas++
		}
		if !ready(pod) {
			continue
		}
		status.ReadyReplicas++
		switch since := readySince(pod); {
		case rs.Spec.MinReadySeconds == 0:
			status.AvailableReplicas++
		case since.IsZero(): // ready since an unknown time: never available
		default:
			left := since.Add(time.Duration(rs.Spec.MinReadySeconds) * time.Second).Sub(now)
			if left <= 0 {
				status.AvailableReplicas++
			} else if next == 0 || left < next {
				next = left
			}
		}
	}
	status.Conditions = failureCondition(status.Conditions, failure, now)
	return status, next
}

// failureCondition adds, keeps or removes the ReplicaFailure condition.
func failureCondition(conditions []appsv1.ReplicaSetCondition, failure error, now time.Time) []appsv1.ReplicaSetCondition {
	var kept []appsv1.ReplicaSetCondition
	var had *appsv1.ReplicaSetCondition
	for i := range conditions {
		if conditions[i].Type == appsv1.ReplicaSetReplicaFailure {
			had = &conditions[i]
			continue
		}
		kept = append(kept, conditions[i])
	}
	f, ok := errors.AsType[*failed](failure)
	if !ok {
		return kept
	}
	if had != nil { // keep the first failure until there is none
		return append(kept, *had)
	}
	return append(kept, appsv1.ReplicaSetCondition{
		Type: appsv1.ReplicaSetReplicaFailure, Status: corev1.ConditionTrue,
		LastTransitionTime: metav1.NewTime(now), Reason: f.reason, Message: f.Error(),
	})
}

// updateStatus writes the status if it has changed. It returns a conflict if somebody else has changed rs since it was read.
func (r *ReplicaSet) updateStatus(ctx context.Context, rs *appsv1.ReplicaSet, status appsv1.ReplicaSetStatus) error {
	if equality.Semantic.DeepEqual(rs.Status, status) {
		return nil
	}
	// The patch is the difference of two objects without a spec, because encoding the pod template would only cost time.
	meta := metav1.ObjectMeta{Namespace: rs.Namespace, Name: rs.Name, ResourceVersion: rs.ResourceVersion}
	before, after := &appsv1.ReplicaSet{ObjectMeta: meta, Status: rs.Status}, &appsv1.ReplicaSet{ObjectMeta: meta, Status: status}
	// A merge patch replaces the whole list of conditions. Without the lock, it could erase one that somebody has just added.
	err := r.Client.Status().Patch(ctx, after, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if ignoreGone(err) != nil {
		return fmt.Errorf("write status: %w", err)
	}
	return nil
}
