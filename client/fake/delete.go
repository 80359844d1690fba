// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
)

// defaultGrace is the default grace period of a pod, in seconds.
const defaultGrace = 30

// delete deletes an object, or starts its deletion.
func (e *engine) delete(w *write, opts *metav1.DeleteOptions) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	old, err := e.storage.get(w.k, w.key)
	if err != nil {
		return err
	}
	if old == nil {
		return w.k.notFound(w.key.Name)
	}
	_, err = e.deleteLocked(w, old, opts)
	return err
}

func (e *engine) deleteLocked(w *write, old *record, opts *metav1.DeleteOptions) (client.Object, error) {
	if err := checkPreconditions(w, old.obj, opts.Preconditions); err != nil {
		return nil, err
	}
	grace := e.grace(w.k, old.obj, opts)
	deleted := old.obj.GetDeletionTimestamp()
	if len(old.obj.GetFinalizers()) == 0 && grace == 0 && !e.isNonEmptyNamespace(w, old.obj) {
		return e.deleteNow(w, old)
	}
	if deleted != nil && (old.obj.GetDeletionGracePeriodSeconds() == nil || *old.obj.GetDeletionGracePeriodSeconds() <= grace) {
		return e.visible(old.obj), nil // the deletion has started, and a later delete cannot extend the grace period
	}
	next := old.obj.DeepCopyObject().(client.Object)
	at := now()
	if deleted != nil {
		// The shorter grace period starts with the first delete.
		at = metav1.NewTime(deleted.Add(-time.Duration(*old.obj.GetDeletionGracePeriodSeconds()) * time.Second))
	}
	at = metav1.NewTime(at.Add(time.Duration(grace) * time.Second))
	next.SetDeletionTimestamp(&at)
	next.SetDeletionGracePeriodSeconds(e.visibleGrace(w.k, grace))
	if e.behaviour.has(Generations) && next.GetGeneration() > 0 {
		next.SetGeneration(next.GetGeneration() + 1)
	}
	w.keepManagedFields = true
	if w.k.gvk == namespaceKind && e.behaviour.has(Namespaces) {
		return e.terminateNamespace(w, old, next)
	}
	return e.commit(w, old, next)
}

// deleteNow removes an object without finalizers. If it had a grace period, the period is first set to 0, as on
// the server.
func (e *engine) deleteNow(w *write, old *record) (client.Object, error) {
	if left := old.obj.GetDeletionGracePeriodSeconds(); left != nil && *left > 0 && !w.dryRun {
		next := old.obj.DeepCopyObject().(client.Object)
		next.SetDeletionGracePeriodSeconds(ptr.To[int64](0))
		w.keepManagedFields = true
		if _, err := e.commit(w, old, next); err != nil {
			return nil, err
		}
		updated, err := e.storage.get(w.k, w.key)
		if err != nil {
			return nil, err
		}
		old = updated
	}
	return e.removeRecord(w, old, old.obj)
}

// visibleGrace returns the deletionGracePeriodSeconds to store. Without Identity, objects that only wait for
// finalizers have none, as in controller-runtime: existing tests compare whole objects.
func (e *engine) visibleGrace(k *kind, grace int64) *int64 {
	if e.behaviour.has(Identity) || e.behaviour.has(GracefulPods) && k.has(graceful) {
		return &grace
	}
	return nil
}

func checkPreconditions(w *write, obj client.Object, p *metav1.Preconditions) error {
	if p == nil {
		return nil
	}
	if p.UID != nil && *p.UID != obj.GetUID() {
		return w.k.preconditionConflict(w.key.Name, fmt.Errorf("the UID in the precondition (%s) does not match the UID in record (%s). "+
			"The object might have been deleted and then recreated", *p.UID, obj.GetUID()))
	}
	if p.ResourceVersion != nil && *p.ResourceVersion != obj.GetResourceVersion() {
		return w.k.preconditionConflict(w.key.Name, fmt.Errorf("the ResourceVersion in the precondition (%s) does not match the ResourceVersion in record (%s). "+
			"The object might have been modified", *p.ResourceVersion, obj.GetResourceVersion()))
	}
	return nil
}

// grace returns the grace period of an object in seconds.
func (e *engine) grace(k *kind, obj client.Object, opts *metav1.DeleteOptions) int64 {
	if !e.behaviour.has(GracefulPods) || !k.has(graceful) {
		return 0
	}
	node, phase, own := podFacts(obj)
	if node == "" || phase == string(corev1.PodSucceeded) || phase == string(corev1.PodFailed) {
		return 0
	}
	return max(0, ptr.Deref(opts.GracePeriodSeconds, ptr.Deref(own, defaultGrace)))
}

// podFacts returns the fields of a pod that affect its deletion.
func podFacts(obj client.Object) (node, phase string, grace *int64) {
	switch pod := obj.(type) {
	case *corev1.Pod:
		return pod.Spec.NodeName, string(pod.Status.Phase), pod.Spec.TerminationGracePeriodSeconds
	case *unstructured.Unstructured:
		node, _, _ = unstructured.NestedString(pod.Object, "spec", "nodeName")
		phase, _, _ = unstructured.NestedString(pod.Object, statusField, "phase")
		if g, ok, _ := unstructured.NestedInt64(pod.Object, "spec", "terminationGracePeriodSeconds"); ok {
			grace = &g
		}
	}
	return node, phase, grace
}

// inGracePeriod reports whether a deleted object remains until its grace period ends.
func inGracePeriod(k *kind, obj client.Object) bool {
	if !k.has(graceful) {
		return false
	}
	node, phase, _ := podFacts(obj)
	if node == "" || phase == string(corev1.PodSucceeded) || phase == string(corev1.PodFailed) {
		return false
	}
	grace := obj.GetDeletionGracePeriodSeconds()
	return grace == nil || *grace > 0
}

// deleteCollection deletes the selected objects.
func (e *engine) deleteCollection(w *write, s *selection, opts *metav1.DeleteOptions) error {
	objs, _, err := e.selected(w.k, s)
	if err != nil {
		return err
	}
	if w.k.gvk == namespaceKind {
		return w.k.noDeleteCollection("the server cannot delete collections of this kind: list the objects and delete each one")
	}
	if w.k.namespaced() && s.namespace == "" {
		const why = "the server deletes only within one namespace: use InNamespace"
		if e.behaviour.has(Namespaces) {
			return w.k.noDeleteCollection(why)
		}
		for _, obj := range objs {
			if obj.GetNamespace() != "" {
				return w.k.noDeleteCollection(why)
			}
		}
	}
	for _, obj := range objs {
		one := *w
		one.key = types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}
		if err := client.IgnoreNotFound(e.delete(&one, opts)); err != nil {
			return err
		}
	}
	return nil
}
