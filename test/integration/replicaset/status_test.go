// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

func minReady(seconds int32) func(*appsv1.ReplicaSet) {
	return func(rs *appsv1.ReplicaSet) { rs.Spec.MinReadySeconds = seconds }
}

// status contains the cases about the status and events.
var status = []behaviour{
	{"all counts", func(f *fixture) {
		labels := map[string]string{"app": "web", "version": "2"}
		f.pod("ready", readyForAnHour, func(p *corev1.Pod) { p.Labels = labels })
		f.pod("fresh", readySince(0))
		f.pod("not-ready", notReady)
		f.pod("pending", inPhase(corev1.PodPending), func(p *corev1.Pod) { p.Labels = labels })
		rs := f.replicaSet("web", 5, minReady(600), func(rs *appsv1.ReplicaSet) { rs.Spec.Template.Labels = labels })
		f.expectStatus(rs, 5, 3, 2, 1, 0)
	}},
	{"changes of readiness are counted", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2)
		pod := f.podsOf(rs)[0]
		f.changeStatus(&pod, readySince(0))
		f.expectStatus(rs, 2, 2, 1, 1, 0)
		f.changeStatus(&pod, notReady)
		f.expectStatus(rs, 2, 2, 0, 0, 0)
		if !f.exists(&pod) {
			f.Error("a pod that became unready was deleted")
		}
	}},
	{"a pod in phase Unknown is counted", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		pod := f.podsOf(rs)[0]
		f.changeStatus(&pod, inPhase(corev1.PodUnknown))
		f.expectUnchanged(&pod)
		f.expectReplicas(rs, 1)
	}},
	{"a failed pod is replaced but not deleted", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2)
		failed := f.podsOf(rs)[0]
		f.changeStatus(&failed, inPhase(corev1.PodFailed))
		f.expectReplicas(rs, 2)
		f.awaitController(&failed, rs)
		if !f.exists(&failed) || len(f.pods()) != 3 {
			f.Errorf("the failed pod exists: %v, of %d pods", f.exists(&failed), len(f.pods()))
		}
	}},
	{"a succeeded pod is replaced but not deleted", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		done := f.podsOf(rs)[0]
		f.changeStatus(&done, inPhase(corev1.PodSucceeded))
		f.expectReplicas(rs, 1)
		f.expectStatus(rs, 1, 1, 0, 0, 0)
		if !f.exists(&done) {
			f.Error("the succeeded pod was deleted")
		}
	}},
	{"finished pods are not counted when scaling down", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2)
		failed := f.podsOf(rs)[0]
		f.changeStatus(&failed, inPhase(corev1.PodFailed))
		f.expectReplicas(rs, 2)
		f.scale(rs, 1)
		f.expectReplicas(rs, 1)
		if !f.exists(&failed) {
			f.Error("the failed pod was deleted")
		}
	}},
	{"a terminating pod is replaced at once and counted as terminating", func(f *fixture) {
		harness.NeedKubernetes(f, 35, "status.terminatingReplicas")
		rs := f.filledReplicaSet("web", 2)
		leaving := f.podsOf(rs)[0]
		f.merge(&leaving, `{"metadata":{"finalizers":["example.com/hold"]}}`)
		f.delete(&leaving)
		f.expectReplicas(rs, 2)
		f.expectStatus(rs, 2, 2, 0, 0, 1)
		f.removeFinalizers(&leaving)
		f.expectStatus(rs, 2, 2, 0, 0, 0)
	}},
	{"a terminating pod that has finished is not counted", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		leaving := f.podsOf(rs)[0]
		f.merge(&leaving, `{"metadata":{"finalizers":["example.com/hold"]}}`)
		f.changeStatus(&leaving, inPhase(corev1.PodFailed))
		f.expectReplicas(rs, 1) // another one
		f.delete(&leaving)
		f.expectStatus(rs, 1, 1, 0, 0, 0)
		f.removeFinalizers(&leaving)
	}},
	{"pods with finalizers are counted as terminating", func(f *fixture) {
		harness.NeedKubernetes(f, 35, "status.terminatingReplicas")
		rs := f.filledReplicaSet("web", 2, func(rs *appsv1.ReplicaSet) { rs.Spec.Template.Finalizers = []string{"example.com/hold"} })
		f.scale(rs, 0)
		f.expectStatus(rs, 0, 0, 0, 0, 2)
		for _, p := range f.pods() {
			f.removeFinalizers(&p)
		}
		f.expectStatus(rs, 0, 0, 0, 0, 0)
		if n := len(f.pods()); n != 0 {
			f.Errorf("%d pods still exist", n)
		}
	}},
	{"a ready pod becomes available after minReadySeconds", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1, minReady(3))
		pod := f.podsOf(rs)[0]
		f.changeStatus(&pod, readySince(0))
		since := pod.Status.Conditions[0].LastTransitionTime // in whole seconds
		f.eventually(func() error {
			switch s := f.status(rs); {
			case s.ReadyReplicas != 1:
				return fmt.Errorf("%d pods are ready", s.ReadyReplicas)
			case s.AvailableReplicas == 1:
				return nil
			}
			return fmt.Errorf("it is not available")
		})
		// Without a timer, no controller would update the status. A busy machine may be late.
		const late = 20 * time.Second
		if took := time.Since(since.Time); took < 3*time.Second || took > 3*time.Second+late {
			f.Errorf("it was available %v after it was ready, want 3s", took)
		}
	}},
	{"each pod becomes available after its own minReadySeconds", func(f *fixture) {
		rs := f.filledReplicaSet("web", 3, minReady(20))
		pods := f.podsOf(rs)
		f.changeStatus(&pods[0], readyForAnHour)
		f.changeStatus(&pods[1], readySince(17*time.Second)) // available in 3 s
		f.changeStatus(&pods[2], readySince(5*time.Second))  // and this one 12 s later, so that a slow machine also sees both states
		f.expectStatus(rs, 3, 3, 3, -1, 0)
		f.eventually(func() error {
			if s := f.status(rs); s.AvailableReplicas != 2 {
				return fmt.Errorf("%d are available, want 2", s.AvailableReplicas)
			}
			return nil
		})
		f.expectStatus(rs, 3, 3, 3, 3, 0)
	}},
	{"changes of minReadySeconds apply at once", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		pod := f.podsOf(rs)[0]
		f.changeStatus(&pod, readySince(0))
		f.expectStatus(rs, 1, 1, 1, 1, 0)
		f.merge(rs, `{"spec":{"minReadySeconds":3600}}`)
		f.expectStatus(rs, 1, 1, 1, 0, 0)
		f.merge(rs, `{"spec":{"minReadySeconds":0}}`)
		f.expectStatus(rs, 1, 1, 1, 1, 0)
	}},
	{"a pod that is ready since an unknown time is only available without minReadySeconds", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1, minReady(1))
		pod := f.podsOf(rs)[0]
		f.changeStatus(&pod, readyAt(metav1.Time{}))
		f.expectStatus(rs, 1, 1, 1, 0, 0)
		f.merge(rs, `{"spec":{"minReadySeconds":0}}`)
		f.expectStatus(rs, 1, 1, 1, 1, 0)
	}},
	{"new labels in the template change fullyLabeledReplicas", func(f *fixture) {
		rs := f.filledReplicaSet("web", 2)
		f.expectStatus(rs, 2, 2, 0, 0, 0)
		f.merge(rs, `{"spec":{"template":{"metadata":{"labels":{"version":"2"}}}}}`)
		f.expectStatus(rs, 2, 0, 0, 0, 0)
		pod := f.podsOf(rs)[0]
		f.merge(&pod, `{"metadata":{"labels":{"version":"2"}}}`)
		f.expectStatus(rs, 2, 1, 0, 0, 0)
	}},
	{"a generation without work is observed", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		f.merge(rs, `{"spec":{"template":{"metadata":{"annotations":{"note":"n"}}}}}`)
		f.expectReplicas(rs, 1)
	}},
	{"a status changed by others is corrected", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		rs.Status.Replicas, rs.Status.ReadyReplicas = 9, 9
		if err := f.live.Status().Update(f.Context(), rs); err != nil {
			f.Fatal(err)
		}
		f.expectReplicas(rs, 1)
		f.expectStatus(rs, 1, 1, 0, 0, 0)
	}},
	{"conditions written by others remain", func(f *fixture) {
		rs := f.filledReplicaSet("web", 1)
		rs.Status.Conditions = []appsv1.ReplicaSetCondition{{Type: "Odd", Status: corev1.ConditionTrue}}
		if err := f.live.Status().Update(f.Context(), rs); err != nil {
			f.Fatal(err)
		}
		f.scale(rs, 2)
		f.expectReplicas(rs, 2)
		if c := f.status(rs).Conditions; len(c) != 1 || c[0].Type != "Odd" {
			f.Errorf("the conditions are %+v", c)
		}
	}},
	{"each created and deleted pod has an event", func(f *fixture) {
		rs := f.filledReplicaSet("web", 3)
		pods := names(f.podsOf(rs))
		f.scale(rs, 0)
		for _, name := range pods {
			f.expectEvent(rs, corev1.EventTypeNormal, "SuccessfulCreate", "Created pod: "+name)
			f.expectEvent(rs, corev1.EventTypeNormal, "SuccessfulDelete", "Deleted pod: "+name)
		}
	}},
}
