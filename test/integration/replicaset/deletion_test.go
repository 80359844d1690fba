// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// withFinalizer adds a finalizer to a ReplicaSet, so that it stays while it is being deleted.
func withFinalizer(rs *appsv1.ReplicaSet) { rs.Finalizers = []string{"example.com/hold"} }

// deleteAndAwaitSeen deletes a ReplicaSet that has a finalizer, and waits until the controller has seen that: it waits until the
// controller has reconciled a ReplicaSet that was created later.
func (f *fixture) deleteAndAwaitSeen(rs *appsv1.ReplicaSet) {
	f.Helper()
	f.delete(rs, background)
	later := rs.DeepCopy()
	later.ObjectMeta = metav1.ObjectMeta{Namespace: f.markerNamespace, GenerateName: "later-"}
	later.Spec.Replicas, later.Spec.Selector.MatchLabels, later.Spec.Template.Labels = new(int32), app("later"), app("later")
	f.create(later)
	f.awaitReplicas(later, 0)
}

// awaitDeleted waits until the object does not exist any more.
func (f *fixture) awaitDeleted(obj client.Object) {
	f.Helper()
	f.eventually(func() error {
		err := f.live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj)
		if apierrors.IsNotFound(err) {
			return nil
		}
		return errors.Join(fmt.Errorf("%s still exists", obj.GetName()), err)
	})
}

// deletion contains the cases about deleting the ReplicaSet.
var deletion = []behaviour{
	{"background deletion deletes the pods", func(f *fixture) {
		harness.Need(f, harness.Collector)
		rs := f.filledReplicaSet("web", 3)
		f.delete(rs, background)
		f.awaitDeleted(rs)
		// The controller may replace a pod once if it sees its deletion before that of the ReplicaSet. That pod is deleted too.
		f.eventuallyStable(func() error {
			if left := f.pods(); len(left) > 0 {
				return fmt.Errorf("%v still exist", names(left))
			}
			return nil
		})
	}},
	{"foreground deletion deletes the pods first, and they are not replaced", func(f *fixture) {
		harness.Need(f, harness.Collector)
		last := f.pod("last", finalized)
		rs := f.filledReplicaSet("web", 3)
		f.delete(rs, client.PropagationPolicy(metav1.DeletePropagationForeground))
		// The controller may replace a pod once if it sees its deletion before that of the ReplicaSet. The garbage collector lists
		// the pods only once, so the test deletes such a pod.
		f.eventuallyStable(func() error {
			left := f.pods()
			for i := range left {
				if left[i].Name != last.Name {
					_ = f.live.Delete(f.Context(), &left[i]) // it may not exist any more
				}
			}
			if len(left) != 1 {
				return fmt.Errorf("%v still exist, want only last", names(left))
			}
			return nil
		})
		f.expectStatus(rs, 0, 0, 0, 0, 1)
		f.removeFinalizers(last)
		f.awaitDeleted(rs)
	}},
	{"deletion with orphans leaves the pods for the next ReplicaSet", func(f *fixture) {
		harness.Need(f, harness.Collector)
		rs := f.filledReplicaSet("web", 2)
		kept := names(f.podsOf(rs))
		f.delete(rs, client.PropagationPolicy(metav1.DeletePropagationOrphan))
		f.awaitDeleted(rs)
		f.eventually(func() error {
			for _, p := range f.pods() {
				if len(p.OwnerReferences) > 0 {
					return fmt.Errorf("pod %s is controlled by %s", p.Name, controllerOf(&p))
				}
			}
			return nil
		})
		f.podsUnseen = true // the garbage collector has changed the pods
		next := f.replicaSet("next", 2)
		f.expectPods(next, kept...)
	}},
	{"a terminating ReplicaSet creates no pods", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2, withFinalizer)
		f.deleteAndAwaitSeen(rs)
		gone := f.podsOf(rs)[0]
		f.delete(&gone, immediately)
		f.expectStatus(rs, 1, 1, 0, 0, 0)
		if made := f.requests("POST", "pods", false); made != 2 {
			f.Errorf("%d pods were created, want 2", made)
		}
		f.removeFinalizers(rs)
	}},
	{"a terminating ReplicaSet deletes no pods", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2, withFinalizer)
		f.deleteAndAwaitSeen(rs)
		f.scale(rs, 0)
		f.expectReplicas(rs, 2)
		f.removeFinalizers(rs)
	}},
	{"a terminating ReplicaSet adopts no pods", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1, withFinalizer)
		f.deleteAndAwaitSeen(rs)
		orphan := f.pod("orphan")
		f.expectUnchanged(orphan)
		f.awaitNoController(orphan)
		f.removeFinalizers(rs)
	}},
	{"a terminating ReplicaSet releases no pods", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1, withFinalizer)
		f.deleteAndAwaitSeen(rs)
		pod := f.podsOf(rs)[0]
		f.merge(&pod, `{"metadata":{"labels":{"app":"freed"}}}`)
		f.expectStatus(rs, 0, 0, 0, 0, 0)
		f.awaitController(&pod, rs)
		f.removeFinalizers(rs)
	}},
	{"a terminating ReplicaSet updates its status", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2, withFinalizer)
		f.deleteAndAwaitSeen(rs)
		pod := f.podsOf(rs)[0]
		f.changeStatus(&pod, readySince(0))
		f.expectStatus(rs, 2, 2, 1, 1, 0)
		f.removeFinalizers(rs)
	}},
	{"a terminating ReplicaSet has no ReplicaFailure condition", func(f *fixture) {
		f.quota(1)
		rs := f.replicaSet("web", 2, withFinalizer)
		f.expectFailure(rs, "FailedCreate", "exceeded quota")
		f.deleteAndAwaitSeen(rs)
		f.expectFailure(rs, "")
		f.removeFinalizers(rs)
	}},
	{"a terminating namespace causes no ReplicaFailure condition", func(f *fixture) {
		harness.Need(f, harness.NamespaceController)
		rs := f.filledReplicaSet("web", 2)
		stuck := f.pod("stuck", finalized, labelled("other"))
		f.delete(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}})
		// The pods are deleted before the ReplicaSet. Until then it has too few pods, and new ones are not allowed.
		f.expectStatus(rs, 0, 0, 0, 0, 0)
		f.eventuallyStable(func() error {
			if left := f.pods(); len(left) != 1 || left[0].Name != "stuck" {
				return fmt.Errorf("the pods are %v", names(left))
			}
			return nil
		})
		f.expectFailure(rs, "")
		if refused := f.requests("POST", "pods", true); refused > 20 {
			f.Errorf("the controller tried to create %d pods, which is too often", refused)
		}
		f.removeFinalizers(stuck)
		f.awaitDeleted(rs)
		f.awaitDeleted(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}})
	}},
}
