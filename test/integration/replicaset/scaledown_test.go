// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
)

// podChanges describes a pod by the changes to a default one.
type podChanges []func(*corev1.Pod)

// deletedBefore returns a case with two pods, of which the first must be deleted.
func deletedBefore(first, stays podChanges) func(*fixture) {
	return func(f *fixture) {
		f.pod("goes", first...)
		f.pod("stays", stays...)
		f.expectKept(2, "stays")
	}
}

// expectKept creates a ReplicaSet that adopts n pods, scales it down to the number of the named pods, and checks that those remain.
func (f *fixture) expectKept(n int, stays ...string) {
	f.Helper()
	f.filledReplicaSet("web", int32(n))
	if made := f.requests("POST", "pods", false); made > 0 {
		f.Fatalf("%d pods were created, want only those of the test", made)
	}
	f.expectKeptOf("web", stays...)
}

// expectKeptOf scales a ReplicaSet down to the number of the named pods, and checks that those remain.
func (f *fixture) expectKeptOf(name string, stays ...string) {
	f.Helper()
	rs := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}}
	f.get(rs)
	f.scale(rs, len(stays))
	f.expectPods(rs, stays...)
}

var (
	readyForAnHour = readySince(time.Hour)
	runningOnNode  = podChanges{onNode("n1"), readyForAnHour}
)

// ageGap is the time between the creation of two pods whose ages must differ by more than a factor of two when the controller
// compares them. On a busy machine that can be some time after they were created.
const ageGap = 15 * time.Second

// scaleDown contains the cases about which pods are deleted first, with one case for each rule that Kubernetes documents. The pod
// that remains in each case would be deleted if the order were wrong or the next rule were applied.
var scaleDown = []behaviour{
	{"a pod without a node is deleted first", deletedBefore(podChanges{}, podChanges{onNode("n1")})},
	{"a pod without a node is deleted first although it is ready", deletedBefore(podChanges{readyForAnHour}, podChanges{onNode("n1"), inPhase(corev1.PodPending)})},
	{"pending is deleted before unknown", deletedBefore(podChanges{onNode("n1"), inPhase(corev1.PodPending), deletionCost("5")}, podChanges{onNode("n1"), inPhase(corev1.PodUnknown)})},
	{"unknown is deleted before running", deletedBefore(podChanges{onNode("n1"), inPhase(corev1.PodUnknown), deletionCost("5")}, podChanges{onNode("n1"), notReady})},
	{"without nodes the phase decides", deletedBefore(podChanges{inPhase(corev1.PodPending), deletionCost("5")}, podChanges{notReady})},
	{"without nodes readiness decides", deletedBefore(podChanges{notReady, deletionCost("5")}, podChanges{readyForAnHour})},
	{"not ready is deleted before ready", deletedBefore(podChanges{onNode("n1"), notReady, deletionCost("5")}, runningOnNode)},
	{"the lower deletion cost is deleted first", deletedBefore(podChanges{onNode("n1"), readyForAnHour, deletionCost("-5")}, podChanges{onNode("n1"), readySince(time.Second), restarted(3)})},
	{"no deletion cost means zero", deletedBefore(runningOnNode, podChanges{onNode("n1"), readySince(time.Second), deletionCost("1")})},
	{"readiness is more important than the deletion cost", deletedBefore(podChanges{onNode("n1"), notReady, deletionCost(highCost)}, podChanges{onNode("n1"), readyForAnHour, deletionCost("-100")})},
	{"the pod that became ready last is deleted first", deletedBefore(podChanges{onNode("n1"), readySince(time.Minute)}, podChanges{onNode("n1"), readyForAnHour, restarted(9)})},
	{"the pod with more restarts is deleted first", deletedBefore(withRestarts(3), withRestarts(1))},
	{"the pod with more restarts of a sidecar is deleted first", deletedBefore(withSidecarRestarts(3), withSidecarRestarts(1))},
	{"only the container with the most restarts counts", deletedBefore(
		podChanges{onNode("n1"), readyAt(anHourAgo), twoRestarts(0, 5)},
		podChanges{onNode("n1"), readyAt(anHourAgo), twoRestarts(3, 3)},
	)},
	{"the newer pod is deleted first", func(f *fixture) {
		f.pod("older", onNode("n1"), notReady)
		time.Sleep(ageGap) // the server sets creation times
		f.pod("newer", onNode("n1"), notReady)
		f.expectKept(2, "older")
	}},
	{"a pod on the node with more related pods is deleted first", func(f *fixture) {
		f.pod("a", onNode("crowded"), readyForAnHour)
		f.pod("b", onNode("crowded"), readyForAnHour)
		f.pod("lone", onNode("free"), readySince(time.Second), restarted(3))
		rs := f.filledReplicaSet("web", 3, controlledBy(f.configMap("deployment")))
		f.scale(rs, 2)
		f.awaitReplicas(rs, 2)
		if left := names(f.podsOf(rs)); left[len(left)-1] != "lone" {
			f.Errorf("%v remain", left)
		}
	}},
	// Kubernetes documents this rule for all ReplicaSets, but applies it only to those with an owner.
	{"without an owner the number of pods on a node does not matter", func(f *fixture) {
		f.pod("a", onNode("crowded"), readyForAnHour)
		f.pod("b", onNode("crowded"), readyForAnHour)
		f.pod("lone", onNode("free"), readySince(time.Second))
		f.expectKept(3, "a", "b")
	}},
	{"the deletion cost is more important than the number of pods on the node", func(f *fixture) {
		f.pod("a", onNode("crowded"), readyForAnHour)
		f.pod("b", onNode("crowded"), readyForAnHour)
		f.pod("lone", onNode("free"), readyForAnHour, deletionCost("-1"))
		f.filledReplicaSet("web", 3, controlledBy(f.configMap("deployment")))
		f.expectKeptOf("web", "a", "b")
	}},
	{"pods of other ReplicaSets with the same owner are related", func(f *fixture) {
		owner := f.configMap("deployment")
		of := func(version string) func(*appsv1.ReplicaSet) {
			return func(rs *appsv1.ReplicaSet) {
				labels := map[string]string{"app": "web", "version": version}
				controlledBy(owner)(rs)
				rs.Spec.Selector.MatchLabels, rs.Spec.Template.Labels = labels, labels
			}
		}
		version := func(v string) func(*corev1.Pod) { return func(p *corev1.Pod) { p.Labels["version"] = v } }
		f.pod("sibling", version("1"), onNode("crowded"), readyForAnHour)
		f.pod("crowded", version("2"), onNode("crowded"), readyForAnHour)
		f.pod("lone", version("2"), onNode("free"), readySince(time.Second), restarted(3))
		f.filledReplicaSet("first", 1, of("1"))
		f.filledReplicaSet("second", 2, of("2"))
		f.expectKeptOf("second", "lone")
	}},
}

// controlledBy gives a ReplicaSet a controller, such as a Deployment.
func controlledBy(owner client.Object) func(*appsv1.ReplicaSet) {
	return func(rs *appsv1.ReplicaSet) {
		rs.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "ConfigMap", Name: owner.GetName(), UID: owner.GetUID(), Controller: ptr.To(true)}}
	}
}

// anHourAgo is a fixed time, for pods that became ready at the same time.
var anHourAgo = metav1.NewTime(time.Now().Add(-time.Hour).Truncate(time.Second))

func readyAt(since metav1.Time) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		readySince(0)(p)
		p.Status.Conditions[0].LastTransitionTime = since
	}
}

// withRestarts describes a ready pod whose container restarted n times.
func withRestarts(n int32) podChanges {
	return podChanges{onNode("n1"), readyAt(anHourAgo), restarted(n)}
}

// withSidecarRestarts describes a ready pod whose sidecar restarted n times and whose container restarted twice.
func withSidecarRestarts(n int32) podChanges {
	return podChanges{onNode("n1"), readyAt(anHourAgo), restarted(2), func(p *corev1.Pod) {
		always := corev1.ContainerRestartPolicyAlways
		p.Spec.InitContainers = []corev1.Container{{Name: "s", Image: "example.com/s:1", RestartPolicy: &always}}
		p.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "s", RestartCount: n}}
	}}
}

// twoRestarts adds a second container and sets the restarts of both.
func twoRestarts(a, b int32) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: "d", Image: "example.com/d:1"})
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "c", RestartCount: a}, {Name: "d", RestartCount: b}}
	}
}
