// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"fmt"
	"slices"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/kubernetes/pkg/kubelet/util/format"
	"k8s.io/kubernetes/pkg/probe"
	"k8s.io/kubernetes/pkg/securitycontext"
	"k8s.io/kubernetes/pkg/util/parsers"
	"k8s.io/utils/ptr"
)

const (
	// A container that ended waits before its restart, twice as long each time. A kubelet's times are ten times as long.
	restartDelayFirst = time.Second
	restartDelayMost  = 30 * time.Second

	exitTerminated = 143 // what ends a process that does not handle SIGTERM
	exitKilled     = 137
)

// exit is how the containers of a pod end by themselves.
type exit struct {
	behaviour string
	code      int32
	reason    string
}

var exits = []exit{
	{crash, 1, "Error"},
	{outOfMemory, exitKilled, "OOMKilled"},
	{fail, 1, "Error"},
	{complete, 0, "Completed"},
}

// containerSimulation computes the status of a container of the pod.
type containerSimulation struct {
	*podSimulation
	spec     *core.Container
	exit     *exit // nil if it runs until it is stopped
	after    time.Duration
	restarts bool // whether it is restarted after its exit
	behind   bool // whether an init container before it is incomplete
}

// status returns the status that follows the old one.
func (c *containerSimulation) status(old core.ContainerStatus) core.ContainerStatus {
	s := old
	if s.State.Running != nil && c.changed(&s) {
		c.end(&s, exitTerminated, "Error")
		s.LastTerminationState, s.State = s.State, core.ContainerState{}
	}
	s.Name, s.Image, s.ImageID = c.spec.Name, c.spec.Image, "simulated://"+c.spec.Image
	s.AllocatedResources, s.Resources = c.spec.Resources.Requests, &c.spec.Resources
	if s.State.Terminated != nil {
		return s
	}
	if why := c.waitingState(&s); why != nil {
		s.State = core.ContainerState{Waiting: why}
	} else if s.State.Running == nil {
		if s.ContainerID != "" {
			s.RestartCount++
		}
		s.ContainerID = fmt.Sprintf("simulated://%s/%s/%d", c.pod.UID, s.Name, s.RestartCount)
		s.State = core.ContainerState{Running: &core.ContainerStateRunning{StartedAt: c.timestamp()}}
	}
	if s.State.Running != nil && c.exit != nil && c.passed(s.State.Running.StartedAt, c.after) {
		c.end(&s, c.exit.code, c.exit.reason)
		if c.restarts {
			s.LastTerminationState = s.State
			s.State = core.ContainerState{Waiting: c.waitingState(&s)}
		}
	}
	if why := s.State.Waiting; why != nil && why.Message != "" && *why != ptr.Deref(old.State.Waiting, core.ContainerStateWaiting{}) {
		c.report(why)
	}
	started := s.State.Running != nil && c.canProbe("Startup", c.spec.StartupProbe)
	s.Started = &started
	s.Ready = started && c.canProbe("Readiness", c.spec.ReadinessProbe) && c.ready(s.State.Running)
	return s
}

func hasRun(s core.ContainerStatus) bool { return s.ContainerID != "" }

// changed reports whether a running container must be restarted to match its spec.
func (c *containerSimulation) changed(s *core.ContainerStatus) bool {
	has, wants := ptr.Deref(s.Resources, c.spec.Resources), c.spec.Resources
	return s.Image != c.spec.Image || slices.ContainsFunc(c.spec.ResizePolicy, func(p core.ContainerResizePolicy) bool {
		name := p.ResourceName
		return p.RestartPolicy == core.RestartContainer && (!has.Requests[name].Equal(wants.Requests[name]) || !has.Limits[name].Equal(wants.Limits[name]))
	})
}

// canProbe reports whether a probe can succeed: it cannot if it names a port that the container does not have.
func (c *containerSimulation) canProbe(kind string, p *core.Probe) bool {
	var port intstr.IntOrString
	switch {
	case p != nil && p.HTTPGet != nil:
		port = p.HTTPGet.Port
	case p != nil && p.TCPSocket != nil:
		port = p.TCPSocket.Port
	default:
		return true
	}
	_, err := probe.ResolveContainerPort(port, c.spec)
	if err != nil {
		c.warn("Unhealthy", fmt.Sprintf("%s probe errored and resulted in unknown state: %v", kind, err))
	}
	return err == nil
}

// report adds the event for a container that cannot start.
func (c *containerSimulation) report(why *core.ContainerStateWaiting) {
	switch why.Reason {
	case "CreateContainerConfigError":
		c.warn("Failed", "Error: "+why.Message)
	case "InvalidImageName":
		c.warn("InspectFailed", why.Message)
	default:
		c.warn("BackOff", why.Message)
	}
}

// waitingState returns why a container does not run now, or nil if it does.
func (c *containerSimulation) waitingState(s *core.ContainerStatus) *core.ContainerStateWaiting {
	if c.invalid != nil {
		return &core.ContainerStateWaiting{Reason: "CreateContainerConfigError", Message: c.invalid.Error()}
	}
	if s.State.Running != nil {
		return nil
	}
	if !c.sandbox || c.behind {
		if len(c.pod.Spec.InitContainers) > 0 {
			return &core.ContainerStateWaiting{Reason: "PodInitializing"}
		}
		return &core.ContainerStateWaiting{Reason: "ContainerCreating"}
	}
	if last := s.LastTerminationState.Terminated; last != nil && c.exit != nil {
		if delay := min(restartDelayFirst<<min(s.RestartCount, 10), restartDelayMost); !c.passed(last.FinishedAt, delay) {
			return &core.ContainerStateWaiting{Reason: "CrashLoopBackOff", Message: fmt.Sprintf("back-off %v restarting failed container %s", delay, s.Name)}
		}
	}
	if _, _, _, err := parsers.ParseImageName(c.spec.Image); err != nil {
		return &core.ContainerStateWaiting{Reason: "InvalidImageName", Message: fmt.Sprintf("Failed to apply default image tag %q: %v", c.spec.Image, err)}
	}
	if d, fails := c.behaviours[imagePullError]; fails && (d == 0 || !c.passed(*c.started, d)) {
		return &core.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: fmt.Sprintf("Back-off pulling image %q: simulated", c.spec.Image)}
	}
	if err := c.configure(); err != nil {
		return &core.ContainerStateWaiting{Reason: "CreateContainerConfigError", Message: err.Error()}
	}
	return nil
}

// configure returns why the container cannot be created from its image.
func (c *containerSimulation) configure() error {
	if err := c.needs.environment(c.spec); err != nil {
		return err
	}
	security := securitycontext.DetermineEffectiveSecurityContext(c.pod, c.spec)
	if security != nil && ptr.Deref(security.RunAsNonRoot, false) && ptr.Deref(security.RunAsUser, -1) == 0 {
		return fmt.Errorf("container's runAsUser breaks non-root policy (pod: %q, container: %s)", format.Pod(c.pod), c.spec.Name)
	}
	return nil
}

// ready reports whether a container that runs would pass its readiness probe.
func (p *podSimulation) ready(running *core.ContainerStateRunning) bool {
	d, late := p.behaviours[notReady]
	return !late || d > 0 && p.passed(running.StartedAt, d)
}

// end makes the container one that has ended, unless it was one.
func (p *podSimulation) end(s *core.ContainerStatus, code int32, reason string) {
	if s.State.Terminated != nil {
		return
	}
	ended := &core.ContainerStateTerminated{ExitCode: code, Reason: reason, FinishedAt: p.timestamp(), StartedAt: p.timestamp(), ContainerID: s.ContainerID}
	if !hasRun(*s) {
		ended = &core.ContainerStateTerminated{ExitCode: exitKilled, Reason: "ContainerStatusUnknown",
			Message: "The container could not be located when the pod was terminated"}
	}
	if s.State.Running != nil {
		ended.StartedAt = s.State.Running.StartedAt
	}
	s.State = core.ContainerState{Terminated: ended}
	s.Ready, s.Started = false, new(bool)
}

// containers returns the statuses that follow the old ones, of the pod's init containers, containers and ephemeral ones.
func (p *podSimulation) containers(old *core.PodStatus) (initial, main, ephemeral []core.ContainerStatus) {
	spec := &p.pod.Spec
	behind := func() bool { return len(incompleteInit(initial, old.ContainerStatuses)) > 0 }
	for i := range spec.InitContainers {
		c := &containerSimulation{podSimulation: p, spec: &spec.InitContainers[i], behind: behind()}
		sidecar := podutil.IsRestartableInitContainer(c.spec)
		if !sidecar {
			c.exit = &exits[len(exits)-1] // it does its work in no time
		}
		s := c.status(podutil.GetExistingContainerStatus(old.InitContainerStatuses, c.spec.Name))
		s.Ready = s.Ready || !sidecar && s.State.Terminated != nil
		initial = append(initial, s)
	}
	for i := range spec.Containers {
		c := &containerSimulation{podSimulation: p, spec: &spec.Containers[i], behind: behind()}
		if c.exit, c.after = p.exits(); c.exit != nil {
			c.restarts = c.exit.behaviour != fail && podutil.ContainerShouldRestart(*c.spec, *spec, c.exit.code)
		}
		main = append(main, c.status(podutil.GetExistingContainerStatus(old.ContainerStatuses, c.spec.Name)))
	}
	for i := range spec.EphemeralContainers {
		c := core.Container(spec.EphemeralContainers[i].EphemeralContainerCommon)
		s := (&containerSimulation{podSimulation: p, spec: &c}).status(podutil.GetExistingContainerStatus(old.EphemeralContainerStatuses, c.Name))
		ephemeral = append(ephemeral, s)
	}
	return initial, main, ephemeral
}
