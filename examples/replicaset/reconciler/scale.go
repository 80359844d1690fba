// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/controllerutil"
)

const (
	// maxBatch is the maximum number of pods that one reconcile creates or deletes. The events of these pods trigger the next
	// reconcile.
	maxBatch = 500
	// firstBatch is the number of pods in the first batch. Each successful batch is followed by one of twice its size. So if a
	// quota is used up, only a few requests fail.
	firstBatch = 1
	// maxRequests is the maximum number of concurrent requests.
	maxRequests = 50
)

// failed is the reason why a ReplicaSet does not have the right number of pods. It is shown in the ReplicaFailure condition.
type failed struct {
	reason string
	err    error
}

func (f *failed) Error() string { return f.err.Error() }
func (f *failed) Unwrap() error { return f.err }

// scale creates or deletes pods until there are as many as the spec says, and returns the pods that are running then.
func (r *ReplicaSet) scale(ctx context.Context, rs *appsv1.ReplicaSet, running []corev1.Pod) ([]corev1.Pod, error) {
	missing := want(rs) - len(running)
	switch {
	case missing > 0:
		created, err := r.createMany(ctx, rs, min(missing, maxBatch))
		logScaled(ctx, len(running), len(running)+len(created))
		if err != nil {
			err = &failed{reason: "FailedCreate", err: err}
		}
		return append(running, created...), err
	case missing < 0:
		surplus, err := r.surplus(ctx, rs, running, min(-missing, maxBatch))
		if err != nil {
			return running, err
		}
		deleted, err := r.deleteMany(ctx, rs, surplus)
		logScaled(ctx, len(running), len(running)-len(deleted))
		if err != nil {
			err = &failed{reason: "FailedDelete", err: err}
		}
		return without(running, deleted), err
	}
	return running, nil
}

// logScaled logs a change of the number of pods. The logger in ctx adds the name of the ReplicaSet.
func logScaled(ctx context.Context, from, to int) {
	if from != to {
		log.FromContext(ctx).Info(fmt.Sprintf("Scaled pods from %d to %d", from, to))
	}
}

// createMany creates n pods in batches of growing size. It stops after a batch with an error. A namespace that is being deleted is
// not an error, because the ReplicaSet will be deleted too.
func (r *ReplicaSet) createMany(ctx context.Context, rs *appsv1.ReplicaSet, n int) ([]corev1.Pod, error) {
	created := make([]corev1.Pod, 0, n)
	for batch := firstBatch; n > 0; batch *= 2 {
		size := min(batch, n)
		pods := make([]*corev1.Pod, size)
		err := each(size, func(i int) (err error) {
			pods[i], err = r.create(ctx, rs)
			return err
		})
		for _, pod := range pods {
			if pod != nil {
				created = append(created, *pod)
			}
		}
		if err != nil {
			if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
				return created, nil
			}
			r.event(rs, nil, corev1.EventTypeWarning, "FailedCreate", "CreatePod", "Error creating: %v", err)
			return created, err
		}
		n -= size
	}
	return created, nil
}

// each calls do for 0 to n-1, with at most maxRequests calls at a time. It waits for all calls, and returns the first error.
func each(n int, do func(int) error) error {
	// With errgroup.WithContext, an error would cancel the other requests, and nobody would know whether they had an effect.
	var group errgroup.Group
	group.SetLimit(maxRequests)
	for i := range n {
		group.Go(func() error { return do(i) })
	}
	return group.Wait()
}

// create creates a pod from the template, with rs as its controller.
func (r *ReplicaSet) create(ctx context.Context, rs *appsv1.ReplicaSet) (*corev1.Pod, error) {
	template := rs.Spec.Template.DeepCopy()
	pod := &corev1.Pod{
		GenerateName: rs.Name + "-",
		Namespace:    rs.Namespace,
		Labels:       template.Labels,
		Annotations:  template.Annotations,
		Finalizers:   template.Finalizers,
		Spec:         template.Spec,
	}
	if err := controllerutil.SetControllerReference(rs, pod, r.Scheme); err != nil {
		return nil, err
	}
	if err := r.Client.Create(ctx, pod); err != nil {
		return nil, err
	}
	r.event(rs, pod, corev1.EventTypeNormal, "SuccessfulCreate", "CreatePod", "Created pod: %s", pod.Name)
	return pod, nil
}

// deleteMany deletes pods and returns those that no longer exist or are being deleted. Each request contains the UID of the pod, so
// that a new pod with the same name is not deleted.
func (r *ReplicaSet) deleteMany(ctx context.Context, rs *appsv1.ReplicaSet, pods []corev1.Pod) ([]corev1.Pod, error) {
	gone := make([]bool, len(pods))
	err := each(len(pods), func(i int) error {
		pod := &pods[i] // shared with the cache, and not changed here
		err := r.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID})
		if ignoreGone(err) != nil {
			return fmt.Errorf("delete surplus pod %s: %w", pod.Name, err)
		}
		gone[i] = true
		r.event(rs, pod, corev1.EventTypeNormal, "SuccessfulDelete", "DeletePod", "Deleted pod: %s", pod.Name)
		return nil
	})
	deleted := make([]corev1.Pod, 0, len(pods))
	for i := range pods {
		if gone[i] {
			deleted = append(deleted, pods[i])
		}
	}
	if err != nil {
		r.event(rs, nil, corev1.EventTypeWarning, "FailedDelete", "DeletePod", "Error deleting: %v", err)
	}
	return deleted, err
}

// surplus returns the n running pods of rs to delete.
func (r *ReplicaSet) surplus(ctx context.Context, rs *appsv1.ReplicaSet, running []corev1.Pod, n int) ([]corev1.Pod, error) {
	if n == len(running) {
		return running, nil // all are deleted
	}
	related, err := r.related(ctx, rs)
	if err != nil {
		return nil, err
	}
	return podsToDelete(running, related, n), nil
}

// related returns the running pods of all ReplicaSets with the same controller as rs, for example of one Deployment. It returns
// none if rs has no controller, like the controller of Kubernetes.
func (r *ReplicaSet) related(ctx context.Context, rs *appsv1.ReplicaSet) ([]corev1.Pod, error) {
	owner := metav1.GetControllerOfNoCopy(rs)
	if owner == nil {
		return nil, nil
	}
	var sets appsv1.ReplicaSetList
	var pods corev1.PodList
	for _, list := range []client.ObjectList{&sets, &pods} {
		if err := r.Client.List(ctx, list, client.InNamespace(rs.Namespace), client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("list the pods related to ReplicaSet %s/%s: %w", rs.Namespace, rs.Name, err)
		}
	}
	var selectors []labels.Selector
	for i := range sets.Items {
		if o := metav1.GetControllerOfNoCopy(&sets.Items[i]); o == nil || o.UID != owner.UID {
			continue
		}
		if selector, err := metav1.LabelSelectorAsSelector(sets.Items[i].Spec.Selector); err == nil { // a ReplicaSet with an invalid selector has no pods
			selectors = append(selectors, selector)
		}
	}
	return slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool {
		return !active(&pod) || !slices.ContainsFunc(selectors, func(s labels.Selector) bool { return matches(s, &pod) })
	}), nil
}

// without returns pods without those in gone, compared by UID.
func without(pods, gone []corev1.Pod) []corev1.Pod {
	uids := make(map[types.UID]bool, len(gone))
	for _, pod := range gone {
		uids[pod.UID] = true
	}
	var left []corev1.Pod
	for _, pod := range pods {
		if !uids[pod.UID] {
			left = append(left, pod)
		}
	}
	return left
}
