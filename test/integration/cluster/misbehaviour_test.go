// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// The table of docs/simulated-cluster.md, as users see it.
func TestMisbehaviour(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	waits := func(reason string) func(corev1.ContainerStatus) bool {
		return func(s corev1.ContainerStatus) bool { return s.State.Waiting != nil && s.State.Waiting.Reason == reason }
	}
	running := func(ready bool) func(corev1.ContainerStatus) bool {
		return func(s corev1.ContainerStatus) bool { return s.State.Running != nil && s.Ready == ready }
	}
	restarted := func(code int32) func(corev1.ContainerStatus) bool {
		return func(s corev1.ContainerStatus) bool {
			last := s.LastTerminationState.Terminated
			return s.RestartCount > 0 && waits("CrashLoopBackOff")(s) && last != nil && last.ExitCode == code
		}
	}
	ended := func(code int32) func(corev1.ContainerStatus) bool {
		return func(s corev1.ContainerStatus) bool {
			return s.State.Terminated != nil && s.State.Terminated.ExitCode == code
		}
	}
	cases := []struct {
		annotation string
		never      bool // restartPolicy
		phase      corev1.PodPhase
		container  func(corev1.ContainerStatus) bool
	}{
		{"not-ready", false, corev1.PodRunning, running(false)},
		{"not-ready:1s", false, corev1.PodRunning, running(true)},
		{"image-pull-error", false, corev1.PodPending, waits("ImagePullBackOff")},
		{"image-pull-error:1s", false, corev1.PodRunning, running(true)},
		{"crash", false, corev1.PodRunning, restarted(1)},
		{"crash", true, corev1.PodFailed, ended(1)},
		{"out-of-memory:1s", false, corev1.PodRunning, restarted(137)},
		{"fail", false, corev1.PodFailed, ended(1)},
		{"complete:1s", true, corev1.PodSucceeded, ended(0)},
		{"crsh", false, corev1.PodPending, waits("CreateContainerConfigError")},
	}
	all := make([]*corev1.Pod, len(cases))
	for i, tc := range cases { // all wait at the same time
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: fmt.Sprint("p", i), Annotations: map[string]string{simulate: tc.annotation}}, Spec: template("x", nil).Spec}
		if tc.never {
			p.Spec.RestartPolicy = corev1.RestartPolicyNever
		}
		create(t, p)
		all[i] = p
	}
	for i, tc := range cases {
		p := all[i]
		t.Run(tc.annotation, func(t *testing.T) {
			eventually(t, "it misbehaves", func() error {
				if err := c.Get(t.Context(), client.ObjectKeyFromObject(p), p); err != nil {
					return err
				}
				if s := p.Status; s.Phase != tc.phase || len(s.ContainerStatuses) == 0 || !tc.container(s.ContainerStatuses[0]) {
					return fmt.Errorf("%s %+v", s.Phase, s.ContainerStatuses)
				}
				return nil
			})
		})
	}
}

// An annotation that is taken away ends the misbehaviour.
func TestRecovery(t *testing.T) {
	t.Parallel()
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace(t), Name: "p", Annotations: map[string]string{simulate: "crash"}}, Spec: template("x", nil).Spec}
	create(t, p)
	is := func(want corev1.ConditionStatus) func() error {
		return func() error {
			err := c.Get(t.Context(), client.ObjectKeyFromObject(p), p)
			if got := conditionOf(p, corev1.PodReady); err == nil && got.Status != want {
				err = fmt.Errorf("%+v", got)
			}
			return err
		}
	}
	eventually(t, "it crashes", is(corev1.ConditionFalse))
	patch(t, p, func() { delete(p.Annotations, simulate) })
	eventually(t, "it is ready", is(corev1.ConditionTrue))
}

// node makes a node and removes it at the test's end.
func node(t *testing.T, name string, size corev1.ResourceList) *corev1.Node {
	t.Helper()
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"test": name}}, Status: corev1.NodeStatus{Capacity: size}}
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
	ns := namespace(t)
	n := node(t, "small", corev1.ResourceList{"cpu": resource.MustParse("2")})
	d := deployment(ns, "web", 3)
	d.Spec.Template.Spec.NodeSelector = n.Labels
	d.Spec.Template.Spec.Containers[0].Resources.Requests = corev1.ResourceList{"cpu": resource.MustParse("1")}
	create(t, d)
	eventually(t, "two pods run and one does not fit", func() error {
		run, why := 0, ""
		for _, p := range pods(t, ns, "web") {
			if p.Status.Phase == corev1.PodRunning {
				run++
			} else {
				why = conditionOf(&p, corev1.PodScheduled).Message
			}
		}
		if run != 2 || !strings.Contains(why, "Insufficient cpu") {
			return fmt.Errorf("%d run; %q", run, why)
		}
		return nil
	})
	// With its node, its pods go.
	if err := c.Delete(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	eventually(t, "no pod runs", func() error {
		for _, p := range pods(t, ns, "web") {
			if p.Spec.NodeName != "" {
				return fmt.Errorf("%s is on %s", p.Name, p.Spec.NodeName)
			}
		}
		return nil
	})
}

// A DaemonSet's pod on a node that goes away and comes back stays; that of a Deployment moves.
func TestUnreachableNode(t *testing.T) {
	ns := namespace(t)
	n := node(t, "shaky", nil)
	agent := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "agent"}, Spec: appsv1.DaemonSetSpec{Selector: selector("agent"), Template: template("agent", nil)}}
	d := deployment(ns, "web", 1)
	d.Spec.Template.Spec.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute, Operator: corev1.TolerationOpExists, TolerationSeconds: new(int64(1))}}
	d.Spec.Template.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{{
		Weight: 100, Preference: corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: "test", Operator: corev1.NodeSelectorOpIn, Values: []string{n.Name}}}},
	}}}}
	on := func(app, name string, ready corev1.ConditionStatus) func() error {
		return func() error {
			for _, p := range pods(t, ns, app) {
				if p.Spec.NodeName == name && conditionOf(&p, corev1.PodReady).Status == ready {
					return nil
				}
			}
			return fmt.Errorf("no pod of %s there with Ready %s", app, ready)
		}
	}
	create(t, agent)
	eventually(t, "the agent runs", on("agent", n.Name, corev1.ConditionTrue))
	create(t, d)
	eventually(t, "web runs on it", on("web", n.Name, corev1.ConditionTrue))

	patch(t, n, func() { n.Annotations = map[string]string{simulate: "unreachable:5s"} })
	eventually(t, "the agent is lost", on("agent", n.Name, corev1.ConditionFalse))
	eventually(t, "web runs elsewhere", on("web", "node-1", corev1.ConditionTrue))
	eventually(t, "the agent is back", on("agent", n.Name, corev1.ConditionTrue))
	eventually(t, "the node is as before", func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(n), n); err != nil {
			return err
		}
		if len(n.Spec.Taints) > 0 || n.Annotations[simulate] != "" {
			return fmt.Errorf("taints %v, annotations %v", n.Spec.Taints, n.Annotations)
		}
		return nil
	})
}

// A pod that is slow to stop is there until it has stopped.
func TestSlowStop(t *testing.T) {
	t.Parallel()
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace(t), Name: "p", Annotations: map[string]string{simulate: "slow-stop:2s"}}, Spec: template("x", nil).Spec}
	create(t, p)
	eventually(t, "it runs", func() error {
		err := c.Get(t.Context(), client.ObjectKeyFromObject(p), p)
		if err == nil && p.Status.Phase != corev1.PodRunning {
			err = errors.New(string(p.Status.Phase))
		}
		return err
	})
	begun := time.Now()
	if err := c.Delete(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it goes", func() error {
		err := c.Get(t.Context(), client.ObjectKeyFromObject(p), p)
		if err == nil {
			return errors.New("it is there")
		}
		return client.IgnoreNotFound(err)
	})
	if took := time.Since(begun); took < 2*time.Second {
		t.Errorf("it took %v", took)
	}
}
