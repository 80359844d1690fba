// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

// life looks at a pod whenever that says so, and returns what it waits for between, until it has not changed for so long.
func life(t *testing.T, pod *core.Pod, long time.Duration) (waits []time.Duration, stopped bool) {
	t.Helper()
	now, end := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(long)
	for now.Before(end) {
		l := simulate(pod, &references{pod: pod}, now)
		status, gone := l.status("10.0.0.1", "10.0.0.2")
		pod.Status = *status
		if gone || l.next == 0 {
			return waits, gone
		}
		waits = append(waits, l.next)
		now = now.Add(l.next)
	}
	return waits, false
}

func newPod(simulate string, change ...func(*core.Pod)) *core.Pod {
	p := &core.Pod{Spec: core.PodSpec{RestartPolicy: core.RestartPolicyAlways, Containers: []core.Container{{Name: "a", Image: "i"}, {Name: "b", Image: "i"}}}}
	if simulate != "" {
		p.Annotations = map[string]string{Annotation: simulate}
	}
	for _, f := range change {
		f(p)
	}
	return p
}

func TestRestartsAreMoreAndMoreRare(t *testing.T) {
	p := newPod("crash")
	waits, _ := life(t, p, 2*time.Minute)
	want := []time.Duration{2, 3, 5, 9, 17, 31, 31, 31} // seconds: the delay, and one that timestamps do not tell
	for i, w := range waits {
		if i < len(want) && w != want[i]*time.Second {
			t.Errorf("wait %d took %v, want %ds", i, w, want[i])
		}
	}
	if len(waits) != len(want) || p.Status.ContainerStatuses[1].RestartCount != int32(len(want)-1) {
		t.Errorf("waited %v, restarts %d", waits, p.Status.ContainerStatuses[1].RestartCount)
	}
}

func TestStatus(t *testing.T) {
	always := core.ContainerRestartPolicyAlways
	job := []metav1.OwnerReference{{Kind: "Job", Controller: new(true)}}
	deleted := func(p *core.Pod) {
		p.DeletionTimestamp, p.DeletionGracePeriodSeconds = new(metav1.Date(2026, 1, 1, 0, 0, 30, 0, time.UTC)), new(int64(30))
	}
	for name, tc := range map[string]struct {
		pod     *core.Pod
		phase   core.PodPhase
		ready   bool
		takes   time.Duration
		stopped bool
	}{
		"ordinary":            {newPod(""), core.PodRunning, true, 0, false},
		"of a Job":            {newPod("", func(p *core.Pod) { p.OwnerReferences, p.Spec.RestartPolicy = job, core.RestartPolicyNever }), core.PodSucceeded, false, 0, false},
		"of a Job that takes": {newPod("complete:9s", func(p *core.Pod) { p.OwnerReferences, p.Spec.RestartPolicy = job, core.RestartPolicyNever }), core.PodSucceeded, false, 10 * time.Second, false},
		"init container": {newPod("", func(p *core.Pod) {
			p.Spec.InitContainers = []core.Container{{Name: "i", Image: "i"}, {Name: "s", Image: "i", RestartPolicy: &always}}
		}), core.PodRunning, true, 0, false},
		"readiness gate":        {newPod("", func(p *core.Pod) { p.Spec.ReadinessGates = []core.PodReadinessGate{{ConditionType: "x/y"}} }), core.PodRunning, false, 0, false},
		"late":                  {newPod("image-pull-error:4s,not-ready:9s"), core.PodRunning, true, 15 * time.Second, false},
		"deleted":               {newPod("", deleted), core.PodFailed, false, 0, true},
		"deleted and slow":      {newPod("slow-stop:9s", deleted), core.PodFailed, false, 10 * time.Second, true},
		"deleted and deaf":      {newPod("slow-stop", deleted), core.PodFailed, false, 31 * time.Second, true},
		"deleted and very slow": {newPod("slow-stop:1h", deleted), core.PodFailed, false, 31 * time.Second, true},
		"fails for good":        {newPod("fail"), core.PodFailed, false, 0, false},
		"bad annotation":        {newPod("not-ready:soon"), core.PodPending, false, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			waits, stopped := life(t, tc.pod, time.Hour)
			var took time.Duration
			for _, w := range waits {
				took += w
			}
			s := tc.pod.Status
			if s.Phase != tc.phase || podutil.IsPodReady(tc.pod) != tc.ready || stopped != tc.stopped || took != tc.takes {
				t.Errorf("%s, ready %t, stopped %t after %v; %+v", s.Phase, podutil.IsPodReady(tc.pod), stopped, took, s.ContainerStatuses)
			}
		})
	}
}

func TestParse(t *testing.T) {
	all, err := Parse([]string{"big,cpu=64,zone=a", "b"})
	if err != nil || len(all) != 2 {
		t.Fatal(all, err)
	}
	Register(all[0], metav1.Now())
	s := all[0].Status.Allocatable
	if s.Cpu().Value() != 64 || s.Pods().Value() != 10000 || all[0].Labels["zone"] != "a" || all[0].Labels[core.LabelHostname] != "big" {
		t.Errorf("%+v %v", s, all[0].Labels)
	}
	for _, text := range []string{"", "B", "a,", "a,cpu", "a,cpu=-1", "a,cpu=x", "a,zone=?", "a,z?=a"} {
		if _, err := Parse([]string{text}); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
