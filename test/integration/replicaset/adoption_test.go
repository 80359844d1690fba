// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// awaitController waits until the ReplicaSet is the controller of the pod.
func (f *fixture) awaitController(pod *corev1.Pod, rs *appsv1.ReplicaSet) {
	f.Helper()
	f.eventually(func() error {
		if f.get(pod); !metav1.IsControlledBy(pod, rs) {
			return fmt.Errorf("pod %s is controlled by %s", pod.Name, controllerOf(pod))
		}
		return nil
	})
}

// awaitNoController waits until the pod has no controller.
func (f *fixture) awaitNoController(pod *corev1.Pod) {
	f.Helper()
	f.eventually(func() error {
		if f.get(pod); metav1.GetControllerOf(pod) != nil {
			return fmt.Errorf("pod %s is controlled by %s", pod.Name, controllerOf(pod))
		}
		return nil
	})
}

func (f *fixture) configMap(name string) *corev1.ConfigMap {
	f.Helper()
	m := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}}
	f.create(m)
	return m
}

const highCost = "100" // a pod deletion cost that makes the pod the last to be deleted

// adoption contains the cases about adopting and releasing pods.
var adoption = []behaviour{
	{"an existing orphan is adopted", func(f *fixture) {
		orphan := f.pod("orphan")
		rs := f.replicaSet("web", 1)
		f.awaitController(orphan, rs)
		f.expectPods(rs, "orphan")
		if len(orphan.OwnerReferences) != 1 || orphan.OwnerReferences[0].BlockOwnerDeletion == nil || !*orphan.OwnerReferences[0].BlockOwnerDeletion {
			f.Errorf("the owners are %+v", orphan.OwnerReferences)
		}
		if n := f.requests("POST", "pods", false); n > 0 {
			f.Errorf("%d pods were created in addition to the orphan", n)
		}
	}},
	{"a new orphan is adopted, and a surplus pod is deleted", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2)
		orphan := f.pod("orphan", deletionCost(highCost))
		f.awaitController(orphan, rs)
		f.expectReplicas(rs, 2)
		if !f.exists(orphan) {
			f.Error("the adopted pod was deleted although it has the highest deletion cost")
		}
	}},
	{"an orphan that gets the labels is adopted", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		orphan := f.pod("orphan", labelled("db"), deletionCost(highCost))
		f.expectUnchanged(orphan)
		f.merge(orphan, `{"metadata":{"labels":{"app":"web"}}}`)
		f.awaitController(orphan, rs)
		f.expectPods(rs, "orphan")
	}},
	{"missing pods are created in addition to orphans", func(f *fixture) {
		f.pod("orphan")
		f.expectReplicas(f.replicaSet("web", 3), 3)
		if n := f.requests("POST", "pods", false); n != 2 {
			f.Errorf("%d pods were created, want 2", n)
		}
	}},
	{"surplus orphans are adopted and deleted", func(f *fixture) {
		for i := range 4 {
			f.pod(fmt.Sprint("orphan-", i))
		}
		f.expectReplicas(f.replicaSet("web", 2), 2)
		if made, deleted := f.requests("POST", "pods", false), f.requests("DELETE", "pods", false); made != 0 || deleted != 2 {
			f.Errorf("%d pods were created, %d deleted", made, deleted)
		}
	}},
	{"an orphan with other labels is not adopted", func(f *fixture) {
		orphan := f.pod("orphan", labelled("db"))
		f.expectReplicas(f.replicaSet("web", 1), 1)
		f.expectUnchanged(orphan)
		f.awaitNoController(orphan)
	}},
	{"an orphan in another namespace is not adopted", func(f *fixture) {
		elsewhere := f.namespace + "-b"
		f.createNamespace(elsewhere)
		orphan := f.pod("orphan", func(p *corev1.Pod) { p.Namespace = elsewhere })
		f.expectReplicas(f.replicaSet("web", 1), 1)
		f.expectUnchanged(orphan)
		f.awaitNoController(orphan)
	}},
	{"a finished orphan is not adopted", func(f *fixture) {
		failed := f.pod("failed", inPhase(corev1.PodFailed))
		succeeded := f.pod("succeeded", inPhase(corev1.PodSucceeded))
		f.expectReplicas(f.replicaSet("web", 1), 1)
		for _, p := range []*corev1.Pod{failed, succeeded} {
			f.expectUnchanged(p)
			f.awaitNoController(p)
		}
	}},
	{"a terminating orphan is not adopted", func(f *fixture) {
		orphan := f.pod("orphan", finalized)
		f.delete(orphan)
		f.expectReplicas(f.replicaSet("web", 1), 1)
		f.expectUnchanged(orphan)
		f.awaitNoController(orphan)
		f.removeFinalizers(orphan)
	}},
	{"a pod of another controller is not adopted", func(f *fixture) {
		theirs := f.pod("theirs", ownedBy("ConfigMap", "v1", f.configMap("owner"), true))
		f.expectReplicas(f.replicaSet("web", 1), 1)
		f.expectUnchanged(theirs)
		if got := controllerOf(theirs); got != "ConfigMap owner" {
			f.Errorf("it is controlled by %s", got)
		}
	}},
	{"a pod whose owner is not its controller is adopted and keeps the owner", func(f *fixture) {
		shared := f.pod("shared", ownedBy("ConfigMap", "v1", f.configMap("owner"), false))
		rs := f.replicaSet("web", 1)
		f.awaitController(shared, rs)
		f.expectPods(rs, "shared")
		if len(shared.OwnerReferences) != 2 {
			f.Errorf("the owners are %+v", shared.OwnerReferences)
		}
	}},
	{"the ReplicaSet becomes the controller of a pod that it only owns", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		pod := f.pod("half", deletionCost(highCost), ownedBy("ReplicaSet", "apps/v1", rs, false))
		f.awaitController(pod, rs)
		f.expectPods(rs, "half")
		if len(pod.OwnerReferences) != 1 {
			f.Errorf("the owners are %+v", pod.OwnerReferences)
		}
	}},
	{"a pod that the ReplicaSet only owns is not adopted if its labels do not match", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		pod := f.pod("half", labelled("db"), ownedBy("ReplicaSet", "apps/v1", rs, false))
		f.expectReplicas(rs, 1)
		f.expectUnchanged(pod)
	}},
	{"a pod whose labels no longer match is released unchanged, and replaced", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2)
		freed := f.podsOf(rs)[0]
		f.merge(&freed, `{"metadata":{"labels":{"app":"freed"},"annotations":{"note":"n"}}}`)
		f.awaitNoController(&freed)
		f.expectReplicas(rs, 2)
		if f.get(&freed); len(freed.OwnerReferences) != 0 || freed.DeletionTimestamp != nil || freed.Labels["app"] != "freed" || freed.Annotations["note"] != "n" {
			f.Errorf("the released pod is %+v", freed.ObjectMeta)
		}
	}},
	{"a released pod keeps its other owners", func(f *fixture) {
		shared := f.pod("shared", ownedBy("ConfigMap", "v1", f.configMap("owner"), false))
		rs := f.replicaSet("web", 1)
		f.awaitController(shared, rs)
		f.merge(shared, `{"metadata":{"labels":{"app":"freed"}}}`)
		f.awaitNoController(shared)
		if len(shared.OwnerReferences) != 1 || shared.OwnerReferences[0].Kind != "ConfigMap" {
			f.Errorf("the owners are %+v", shared.OwnerReferences)
		}
		f.expectReplicas(rs, 1)
	}},
	{"a released pod can be adopted again", func(f *fixture) {
		kept := f.pod("kept", deletionCost(highCost))
		rs := f.replicaSet("web", 1)
		f.awaitController(kept, rs)
		f.merge(kept, `{"metadata":{"labels":{"app":"freed"}}}`)
		f.awaitNoController(kept)
		f.expectReplicas(rs, 1)
		f.merge(kept, `{"metadata":{"labels":{"app":"web"}}}`)
		f.awaitController(kept, rs)
		f.expectPods(rs, "kept")
	}},
	{"a finished pod is not released", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		failed := f.podsOf(rs)[0]
		f.changeStatus(&failed, inPhase(corev1.PodFailed))
		f.expectReplicas(rs, 1)
		f.merge(&failed, `{"metadata":{"labels":{"app":"freed"}}}`)
		f.expectUnchanged(&failed)
		f.awaitController(&failed, rs)
	}},
	{"a terminating pod is not released", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		leaving := f.podsOf(rs)[0]
		f.merge(&leaving, `{"metadata":{"finalizers":["example.com/hold"]}}`)
		f.delete(&leaving)
		f.expectReplicas(rs, 1)
		f.merge(&leaving, `{"metadata":{"labels":{"app":"freed"}}}`)
		f.expectUnchanged(&leaving)
		f.awaitController(&leaving, rs)
		f.expectStatus(rs, 1, 1, 0, 0, 0) // it does not match any more, so it is not counted
		f.removeFinalizers(&leaving)
	}},
	{"a pod whose owner reference was removed is adopted again", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		pod := f.podsOf(rs)[0]
		f.merge(&pod, `{"metadata":{"ownerReferences":null,"annotations":{%q:%q}}}`, corev1.PodDeletionCost, highCost)
		f.awaitController(&pod, rs)
		f.expectPods(rs, pod.Name)
	}},
	{"a new pod with the name of an adopted pod is not adopted", func(f *fixture) {
		pod := f.pod("name")
		rs := f.replicaSet("web", 1)
		f.awaitController(pod, rs)
		f.delete(pod, immediately)
		namesake := f.pod("name", labelled("db"))
		f.expectReplicas(rs, 1)
		f.scale(rs, 0)
		f.expectReplicas(rs, 0)
		f.awaitNoController(namesake)
		if !f.exists(namesake) {
			f.Error("the new pod was deleted")
		}
	}},
	{"ReplicaSets with the same selector manage only their own pods", func(f *fixture) {
		a, b := f.replicaSet("a", 2), f.replicaSet("b", 3)
		f.expectReplicas(a, 2)
		f.expectReplicas(b, 3)
		f.scale(a, 4)
		f.scale(b, 1)
		f.expectReplicas(a, 4)
		f.expectReplicas(b, 1)
		if n := len(f.pods()); n != 5 {
			f.Errorf("there are %d pods, want 5", n)
		}
	}},
	{"only one of two ReplicaSets with the same selector adopts an orphan", func(f *fixture) {
		a, b := f.filledReplicaSet("a", 1), f.filledReplicaSet("b", 1)
		orphan := f.pod("orphan", deletionCost(highCost))
		f.eventually(func() error {
			if f.get(orphan); metav1.GetControllerOf(orphan) == nil {
				return fmt.Errorf("it has no controller")
			}
			return nil
		})
		f.expectReplicas(a, 1)
		f.expectReplicas(b, 1)
		if f.get(orphan); len(orphan.OwnerReferences) != 1 {
			f.Errorf("the owners are %+v", orphan.OwnerReferences)
		}
	}},
	{"a pod whose labels match another ReplicaSet changes its controller", func(f *fixture) {
		db := func(rs *appsv1.ReplicaSet) {
			rs.Spec.Selector.MatchLabels, rs.Spec.Template.Labels = app("db"), app("db")
		}
		from, to := f.filledReplicaSet("web", 1), f.filledReplicaSet("db", 1, db)
		pod := f.podsOf(from)[0]
		f.merge(&pod, `{"metadata":{"labels":{"app":"db"},"annotations":{%q:%q}}}`, corev1.PodDeletionCost, highCost)
		f.awaitController(&pod, to)
		f.expectPods(to, pod.Name)
		f.expectReplicas(from, 1)
	}},
	{"pods can be moved to a ReplicaSet with another selector", func(f *fixture) {
		harness.Need(f, harness.Collector)
		rs := f.filledReplicaSet("web", 3)
		chosen := f.podsOf(rs)[0]
		f.merge(&chosen, `{"metadata":{"labels":{"version":"2"}}}`)
		f.expectReplicas(rs, 3)
		f.delete(rs, client.PropagationPolicy(metav1.DeletePropagationOrphan))
		f.awaitNoController(&chosen)
		f.podsUnseen = true // the garbage collector has changed the pods
		next := f.replicaSet("next", 1, func(rs *appsv1.ReplicaSet) {
			both := map[string]string{"app": "web", "version": "2"}
			rs.Spec.Selector.MatchLabels, rs.Spec.Template.Labels = both, both
		})
		f.expectPods(next, chosen.Name)
		for _, p := range f.pods() {
			if p.Name != chosen.Name && metav1.GetControllerOf(&p) != nil {
				f.Errorf("pod %s is controlled by %s", p.Name, controllerOf(&p))
			}
		}
	}},
}
