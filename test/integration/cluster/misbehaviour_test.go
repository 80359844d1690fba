// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// newMisbehavingPod returns a pod whose annotation tells the simulated kubelet what to do with it.
func newMisbehavingPod(ns, name, behaviour string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: objectMeta(ns, name), Spec: podTemplate("x", nil).Spec}
	pod.Annotations = map[string]string{simulateAnnotation: behaviour}
	return pod
}

// containerState describes the state of a pod's only container.
func containerState(pod *corev1.Pod) string {
	if len(pod.Status.ContainerStatuses) == 0 {
		return "unknown"
	}
	status := pod.Status.ContainerStatuses[0]
	state, lastExit := status.State, status.LastTerminationState.Terminated
	switch {
	case state.Waiting != nil && status.RestartCount > 0 && lastExit != nil:
		return fmt.Sprintf("%s after exit code %d", state.Waiting.Reason, lastExit.ExitCode)
	case state.Waiting != nil:
		return state.Waiting.Reason
	case state.Terminated != nil:
		return fmt.Sprint("exit code ", state.Terminated.ExitCode)
	case state.Running != nil && status.Ready:
		return "ready"
	case state.Running != nil:
		return "not ready"
	}
	return "unknown"
}

// Each value of the annotation wherry.dev/simulate has the effect that docs/simulated-cluster.md
// lists. A duration says when a problem ends, or when the container exits.
func TestMisbehaviour(t *testing.T) {
	t.Parallel()
	ns := createNamespace(t)
	cases := []struct {
		annotation    string
		restartPolicy corev1.RestartPolicy
		want          string // the pod's phase and the container's state
	}{
		{annotation: "not-ready", want: "Running: not ready"},
		{annotation: "not-ready:1s", want: "Running: ready"},
		{annotation: "image-pull-error", want: "Pending: ImagePullBackOff"},
		{annotation: "image-pull-error:1s", want: "Running: ready"},
		{annotation: "crash", want: "Running: CrashLoopBackOff after exit code 1"},
		{annotation: "crash", restartPolicy: "Never", want: "Failed: exit code 1"},
		{annotation: "out-of-memory:1s", want: "Running: CrashLoopBackOff after exit code 137"},
		{annotation: "fail", want: "Failed: exit code 1"},
		{annotation: "complete:1s", restartPolicy: "Never", want: "Succeeded: exit code 0"},
		{annotation: "crsh", want: "Pending: CreateContainerConfigError"}, // a typo is reported
	}

	// Create all pods first, so that their delays pass at the same time.
	pods := make([]*corev1.Pod, len(cases))
	for i, tc := range cases {
		pods[i] = newMisbehavingPod(ns, fmt.Sprint("p", i), tc.annotation)
		pods[i].Spec.RestartPolicy = tc.restartPolicy
		create(t, pods[i])
	}

	for i, tc := range cases {
		t.Run(tc.annotation, func(t *testing.T) {
			pod := pods[i]
			awaitObject(t, pod, tc.want, func() bool {
				return fmt.Sprintf("%s: %s", pod.Status.Phase, containerState(pod)) == tc.want
			})
		})
	}
}

// A crashing pod becomes ready when its annotation is removed.
func TestRecovery(t *testing.T) {
	t.Parallel()
	pod := newMisbehavingPod(createNamespace(t), "p", "crash")
	create(t, pod)
	awaitObject(t, pod, "it is not ready", func() bool {
		return conditionOf(pod, corev1.PodReady).Status == corev1.ConditionFalse
	})

	patch(t, pod, func() { delete(pod.Annotations, simulateAnnotation) })

	awaitObject(t, pod, "it is ready", func() bool {
		return conditionOf(pod, corev1.PodReady).Status == corev1.ConditionTrue
	})
}

// createNode creates a node with the label test=name, and deletes it when the test ends.
func createNode(t *testing.T, name string, capacity corev1.ResourceList) *corev1.Node {
	t.Helper()
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"test": name}},
		Status:     corev1.NodeStatus{Capacity: capacity},
	}
	create(t, n)
	t.Cleanup(func() {
		if err := c.Delete(context.Background(), n); client.IgnoreNotFound(err) != nil {
			t.Error(err)
		}
	})
	return n
}

// A node that a user creates is ready, and has the size and labels it was created with.
func TestNodeOfAUser(t *testing.T) {
	ns := createNamespace(t)
	node := createNode(t, "small", corev1.ResourceList{"cpu": resource.MustParse("2")})
	web := newDeployment(ns, "web", 3)
	podSpec := &web.Spec.Template.Spec
	podSpec.NodeSelector = node.Labels
	podSpec.Containers[0].Resources.Requests = corev1.ResourceList{"cpu": resource.MustParse("1")}

	create(t, web)
	eventually(t, "two pods run and one does not fit", func() error {
		running, schedulerMessage := 0, ""
		for _, pod := range activePods(t, ns, "web") {
			if pod.Status.Phase == corev1.PodRunning {
				running++
			} else {
				schedulerMessage = conditionOf(&pod, corev1.PodScheduled).Message
			}
		}
		if running != 2 {
			return fmt.Errorf("%d pods run", running)
		}
		return checkContainsAll(schedulerMessage, "Insufficient cpu")
	})

	// Deleting the node deletes its pods.
	harness.Must(t, c.Delete(t.Context(), node))
	eventually(t, "no pod runs", func() error {
		for _, p := range activePods(t, ns, "web") {
			if p.Spec.NodeName != "" {
				return fmt.Errorf("%s is on %s", p.Name, p.Spec.NodeName)
			}
		}
		return nil
	})
}

// While a node is unreachable, a DaemonSet's pod stays on it, and a Deployment's pod moves away.
func TestUnreachableNode(t *testing.T) {
	ns := createNamespace(t)
	shaky := createNode(t, "shaky", nil)
	awaitPodOn := func(app, nodeName string, ready corev1.ConditionStatus) {
		t.Helper()
		what := fmt.Sprintf("a pod of %s is on %s with Ready=%s", app, nodeName, ready)
		harness.Within(t, harness.Timeout, what, func() bool {
			return slices.ContainsFunc(activePods(t, ns, app), func(pod corev1.Pod) bool {
				return pod.Spec.NodeName == nodeName && conditionOf(&pod, corev1.PodReady).Status == ready
			})
		})
	}

	create(t, &appsv1.DaemonSet{
		ObjectMeta: objectMeta(ns, "agent"),
		Spec:       appsv1.DaemonSetSpec{Selector: appSelector("agent"), Template: podTemplate("agent", nil)},
	})
	awaitPodOn("agent", shaky.Name, corev1.ConditionTrue)

	web := newDeployment(ns, "web", 1)
	web.Spec.Template.Spec.Affinity = preferNode(shaky.Name)
	web.Spec.Template.Spec.Tolerations = []corev1.Toleration{{
		Key:               corev1.TaintNodeUnreachable,
		Effect:            corev1.TaintEffectNoExecute,
		Operator:          corev1.TolerationOpExists,
		TolerationSeconds: new(int64(1)), // the default is five minutes
	}}
	create(t, web)
	awaitPodOn("web", shaky.Name, corev1.ConditionTrue)

	patch(t, shaky, func() { shaky.Annotations = map[string]string{simulateAnnotation: "unreachable:5s"} })
	awaitPodOn("agent", shaky.Name, corev1.ConditionFalse)
	awaitPodOn("web", "node-1", corev1.ConditionTrue)

	// After five seconds, the node comes back.
	awaitPodOn("agent", shaky.Name, corev1.ConditionTrue)
	awaitObject(t, shaky, "its taints and its annotation are removed", func() bool {
		return len(shaky.Spec.Taints) == 0 && shaky.Annotations[simulateAnnotation] == ""
	})
}

// preferNode returns an affinity that prefers a node from createNode, but allows others.
func preferNode(name string) *corev1.Affinity {
	hasLabel := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{
		{Key: "test", Operator: corev1.NodeSelectorOpIn, Values: []string{name}},
	}}
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{
			{Weight: 100, Preference: hasLabel},
		},
	}}
}

// A deleted pod exists for as long as its containers need to stop.
func TestSlowStop(t *testing.T) {
	t.Parallel()
	pod := newMisbehavingPod(createNamespace(t), "p", "slow-stop:2s")
	create(t, pod)
	awaitObject(t, pod, "it runs", func() bool { return pod.Status.Phase == corev1.PodRunning })

	deletedAt := time.Now()
	harness.Must(t, c.Delete(t.Context(), pod))
	awaitGone(t, pod)

	if took := time.Since(deletedAt); took < 2*time.Second {
		t.Errorf("the pod was gone after %v, want at least 2s", took)
	}
}
