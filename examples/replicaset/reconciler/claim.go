// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// claim returns the running pods that rs controls. Before that, it adopts orphans that match the selector and releases pods that no
// longer match it. A ReplicaSet that is being deleted neither adopts nor releases pods. Pods that are finished or being deleted do
// not change their owner.
func (r *ReplicaSet) claim(ctx context.Context, rs *appsv1.ReplicaSet, selector labels.Selector, pods []corev1.Pod) ([]corev1.Pod, error) {
	alive := sync.OnceValue(func() error { return r.stillAlive(ctx, rs) })
	mine := make([]corev1.Pod, 0, len(pods))
	var errs []error
	for i := range pods {
		pod := &pods[i]
		if !active(pod) {
			continue
		}
		owner := metav1.GetControllerOfNoCopy(pod)
		switch {
		case owner != nil && owner.UID != rs.UID: // the pod has another controller
		case owner != nil && matches(selector, pod):
			mine = append(mine, *pod)
		case rs.DeletionTimestamp != nil:
		case owner != nil:
			errs = append(errs, r.release(ctx, rs, pod.DeepCopy()))
		case matches(selector, pod):
			if err := alive(); err != nil {
				errs = append(errs, err)
				continue
			}
			pod = pod.DeepCopy()
			adopted, err := r.adopt(ctx, rs, pod)
			errs = append(errs, err)
			if adopted {
				mine = append(mine, *pod)
			}
		}
	}
	return mine, errors.Join(errs...)
}

// stillAlive checks with the API server that rs still exists. A pod that is adopted by a deleted owner would be deleted.
func (r *ReplicaSet) stillAlive(ctx context.Context, rs *appsv1.ReplicaSet) error {
	var fresh appsv1.ReplicaSet
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(rs), &fresh); err != nil {
		return fmt.Errorf("before adopting pods: %w", err)
	}
	if fresh.UID != rs.UID || fresh.DeletionTimestamp != nil {
		return fmt.Errorf("before adopting pods: ReplicaSet %s/%s with UID %s does not exist any more", rs.Namespace, rs.Name, rs.UID)
	}
	return nil
}

// adopt makes rs the controller of the pod. The patch contains the UID and the version of the pod. So it fails if the pod was
// replaced or adopted by others, and the next reconcile sees the new state. It is not an error if the pod does not exist any more.
func (r *ReplicaSet) adopt(ctx context.Context, rs *appsv1.ReplicaSet, pod *corev1.Pod) (adopted bool, err error) {
	before := pod.DeepCopy()
	if err := controllerutil.SetControllerReference(rs, pod, r.Scheme); err != nil {
		return false, fmt.Errorf("adopt pod %s: %w", pod.Name, err)
	}
	patch, err := preconditioned(before, map[string]any{"ownerReferences": pod.OwnerReferences})
	if err != nil {
		return false, err
	}
	if err := r.Client.Patch(ctx, pod, patch); err != nil {
		return false, wrap(ignoreGone(err), "adopt pod "+pod.Name)
	}
	log.FromContext(ctx).Info("Adopted a pod", "pod", pod.Name)
	return true, nil
}

// release removes rs from the owners of the pod. It is not an error if the pod does not exist any more.
func (r *ReplicaSet) release(ctx context.Context, rs *appsv1.ReplicaSet, pod *corev1.Pod) error {
	before := pod.DeepCopy()
	if err := controllerutil.RemoveOwnerReference(rs, pod, r.Scheme); err != nil {
		return fmt.Errorf("release pod %s: %w", pod.Name, err)
	}
	patch, err := preconditioned(before, map[string]any{"ownerReferences": pod.OwnerReferences})
	if err != nil {
		return err
	}
	err = r.Client.Patch(ctx, pod, patch)
	if err != nil {
		return wrap(ignoreGone(err), "release pod "+pod.Name)
	}
	log.FromContext(ctx).Info("Released a pod", "pod", pod.Name)
	return nil
}

// preconditioned returns a merge patch for the metadata of an object. The server refuses it if the UID or the version has changed.
func preconditioned(obj client.Object, metadata map[string]any) (client.Patch, error) {
	metadata["uid"], metadata["resourceVersion"] = obj.GetUID(), obj.GetResourceVersion()
	data, err := json.Marshal(map[string]any{"metadata": metadata})
	if err != nil {
		return nil, err
	}
	return client.RawPatch(types.MergePatchType, data), nil
}

func wrap(err error, doing string) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", doing, err)
}

// orphaned selects pods without a controller.
var orphaned = predicate.NewPredicateFuncs(func(obj client.Object) bool {
	return metav1.GetControllerOfNoCopy(obj) == nil
})

// adopters returns requests for the ReplicaSets that would adopt the pod.
func (r *ReplicaSet) adopters(ctx context.Context, obj client.Object) []ctrl.Request {
	pod, ok := obj.(*corev1.Pod)
	if !ok || pod.DeletionTimestamp != nil || len(pod.Labels) == 0 || metav1.GetControllerOfNoCopy(pod) != nil {
		return nil
	}
	var sets appsv1.ReplicaSetList
	if err := r.Client.List(ctx, &sets, client.InNamespace(pod.Namespace)); err != nil {
		log.FromContext(ctx).Error(err, "Cannot list the ReplicaSets that could adopt a pod", "pod", pod.Name)
		return nil
	}
	var requests []ctrl.Request
	for _, rs := range sets.Items {
		selector, err := metav1.LabelSelectorAsSelector(rs.Spec.Selector)
		if err == nil && matches(selector, pod) {
			requests = append(requests, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&rs)})
		}
	}
	return requests
}
