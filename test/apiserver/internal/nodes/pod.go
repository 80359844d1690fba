// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"fmt"
	"slices"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"
)

// podSimulation computes the status of a pod, on a node that is reachable, at one moment.
type podSimulation struct {
	clock
	pod        *core.Pod
	behaviours behaviours
	invalid    error        // what is wrong with the pod's annotation
	started    *metav1.Time // when the pod came to its node
	needs      *references
	sandbox    bool      // whether the volumes are mounted, so that containers can start
	warnings   []warning // the events to record
}

type warning struct{ reason, message string }

func (p *podSimulation) warn(reason, message string) {
	p.warnings = append(p.warnings, warning{reason, message})
}

func simulate(pod *core.Pod, needs *references, now time.Time) *podSimulation {
	p := &podSimulation{clock: clock{now: now}, pod: pod, needs: needs, started: pod.Status.StartTime}
	p.behaviours, p.invalid = parseBehaviours(pod, podBehaviours...)
	if p.started == nil {
		at := p.timestamp()
		p.started = &at
	}
	return p
}

// status returns the status that a kubelet would report now, and whether the pod is to be deleted and has stopped. The
// addresses are those of the node and the pod.
func (p *podSimulation) status(hostIP, podIP string) (s *core.PodStatus, stopped bool) {
	s = p.pod.Status.DeepCopy()
	if podutil.IsPodTerminal(p.pod) {
		return s, p.pod.DeletionTimestamp != nil
	}
	s.ObservedGeneration = podutil.CalculatePodStatusObservedGeneration(p.pod)
	s.StartTime = p.started
	s.HostIP, s.HostIPs = hostIP, []core.HostIP{{IP: hostIP}}
	if p.sandbox = p.mount(); p.sandbox || p.pod.Spec.HostNetwork {
		s.PodIP, s.PodIPs = podIP, []core.PodIP{{IP: podIP}}
	}
	s.InitContainerStatuses, s.ContainerStatuses, s.EphemeralContainerStatuses = p.containers(s)
	incomplete := incompleteInit(s.InitContainerStatuses, s.ContainerStatuses)
	s.Phase = phase(s.ContainerStatuses)
	stopped = p.stops()
	switch deadline := p.pod.Spec.ActiveDeadlineSeconds; {
	case podutil.IsPodPhaseTerminal(s.Phase):
	case stopped:
		s.Phase = core.PodFailed
	case deadline != nil && p.passed(*p.started, time.Duration(*deadline)*time.Second):
		s.Phase, s.Reason, s.Message = core.PodFailed, "DeadlineExceeded", "Pod was active on the node longer than the specified deadline"
	}
	if podutil.IsPodPhaseTerminal(s.Phase) {
		if len(incomplete) == 0 {
			p.endAll(s.ContainerStatuses, exitTerminated, "Error")
		}
		// The kubelet leaves init containers waiting that it has not reached, except for the first.
		reached := len(s.InitContainerStatuses)
		for reached > 1 && !hasRun(s.InitContainerStatuses[reached-1]) {
			reached--
		}
		p.endAll(s.InitContainerStatuses[:reached], 0, "Completed")
		p.endAll(s.EphemeralContainerStatuses, 0, "Completed")
	}
	p.startConditions(s, incomplete)
	p.readyConditions(s)
	return s, stopped
}

// mount reports whether the pod's volumes are mounted. They stay so, whatever happens to their sources.
func (p *podSimulation) mount() bool {
	if _, c := podutil.GetPodCondition(&p.pod.Status, core.PodReadyToStartContainers); c != nil && c.Status == core.ConditionTrue {
		return true
	}
	messages := p.needs.unmountable()
	for _, message := range messages {
		p.warn("FailedMount", message)
	}
	return len(messages) == 0
}

// incompleteInit returns the names of the init containers for which later containers wait.
func incompleteInit(initial, main []core.ContainerStatus) (names []string) {
	if slices.ContainsFunc(main, hasRun) {
		return nil
	}
	for _, s := range initial {
		// Only a sidecar can be running; the others do their work in no time.
		if !s.Ready && !ptr.Deref(s.Started, false) {
			names = append(names, s.Name)
		}
	}
	return names
}

// exits returns how the pod's containers end by themselves, and after what time. Those of a Job have nothing to do.
func (p *podSimulation) exits() (*exit, time.Duration) {
	for i := range exits {
		if after, ok := p.behaviours[exits[i].behaviour]; ok {
			return &exits[i], after
		}
	}
	if owner := metav1.GetControllerOf(p.pod); owner != nil && owner.Kind == "Job" {
		return &exits[len(exits)-1], 0
	}
	return nil, 0
}

// stops reports whether the pod is to be deleted and its containers have ended.
func (p *podSimulation) stops() bool {
	end := p.pod.DeletionTimestamp // when its grace period ends
	if end == nil {
		return false
	}
	d, slow := p.behaviours[slowStop]
	if !slow || !p.sandbox {
		return true
	}
	grace := time.Duration(*p.pod.DeletionGracePeriodSeconds) * time.Second
	if d == 0 || d > grace {
		d = grace
	}
	return p.passed(metav1.NewTime(end.Add(-grace)), d)
}

func (p *podSimulation) endAll(all []core.ContainerStatus, code int32, reason string) {
	for i := range all {
		p.end(&all[i], code, reason)
	}
}

// phase sums up the containers of a pod.
func phase(all []core.ContainerStatus) core.PodPhase {
	ended, failed, started := 0, false, true
	for _, s := range all {
		started = started && hasRun(s)
		if t := s.State.Terminated; t != nil {
			ended++
			failed = failed || t.ExitCode != 0
		}
	}
	switch {
	case ended == len(all) && failed:
		return core.PodFailed
	case ended == len(all):
		return core.PodSucceeded
	case started:
		return core.PodRunning
	}
	return core.PodPending
}

// startConditions sets the conditions that tell how far the start of the pod has come.
func (p *podSimulation) startConditions(s *core.PodStatus, incomplete []string) {
	p.condition(s, core.PodScheduled, "", "")
	switch {
	case !p.sandbox:
		p.condition(s, core.PodReadyToStartContainers, "PodSandboxNotReady", "no pod sandbox exists")
	case podutil.IsPodPhaseTerminal(s.Phase):
		p.condition(s, core.PodReadyToStartContainers, "PodSandboxNotReady", "pod sandbox is not ready")
	default:
		p.condition(s, core.PodReadyToStartContainers, "", "")
	}
	if len(incomplete) > 0 {
		p.condition(s, core.PodInitialized, "ContainersNotInitialized", fmt.Sprintf("containers with incomplete status: %s", incomplete))
		return
	}
	p.condition(s, core.PodInitialized, "", "")
	if _, c := podutil.GetPodCondition(s, core.PodInitialized); s.Phase == core.PodSucceeded {
		c.Reason = "PodCompleted"
	}
}

// readyConditions sets whether the containers and the pod are ready.
func (p *podSimulation) readyConditions(s *core.PodStatus) {
	var reason, message string
	var unready []string
	for i, c := range s.InitContainerStatuses {
		if !c.Ready && podutil.IsRestartableInitContainer(&p.pod.Spec.InitContainers[i]) {
			unready = append(unready, c.Name)
		}
	}
	for _, c := range s.ContainerStatuses {
		if !c.Ready {
			unready = append(unready, c.Name)
		}
	}
	switch {
	case s.Phase == core.PodSucceeded:
		reason = "PodCompleted"
	case s.Phase == core.PodFailed:
		reason = "PodFailed"
	case len(unready) > 0:
		reason, message = "ContainersNotReady", fmt.Sprintf("containers with unready status: %s", unready)
	}
	p.condition(s, core.ContainersReady, reason, message)
	for _, gate := range p.pod.Spec.ReadinessGates {
		if _, c := podutil.GetPodCondition(s, gate.ConditionType); reason == "" && (c == nil || c.Status != core.ConditionTrue) {
			reason, message = "ReadinessGatesNotReady", fmt.Sprintf("the condition %s of a readiness gate is not True", gate.ConditionType)
		}
	}
	p.condition(s, core.PodReady, reason, message)
}

// condition sets one condition, which is true if there is no reason why not.
func (p *podSimulation) condition(s *core.PodStatus, kind core.PodConditionType, reason, message string) {
	c := core.PodCondition{Type: kind, Status: core.ConditionTrue, Reason: reason, Message: message}
	if reason != "" {
		c.Status = core.ConditionFalse
	}
	c.ObservedGeneration = podutil.CalculatePodConditionObservedGeneration(&p.pod.Status, p.pod.Generation, kind)
	podutil.UpdatePodCondition(s, &c)
}
