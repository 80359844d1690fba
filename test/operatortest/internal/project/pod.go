// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"cmp"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

const managerContainer = "manager"

// SimulatedNode is the name of the embedded cluster's node.
const SimulatedNode = "node-1"

// A Pod describes the pod in which a real cluster would run the operator.
type Pod struct {
	Namespace string
	Account   string           // the name of the ServiceAccount
	Node      string           // the node's name for a DaemonSet; empty for a Deployment
	Workload  string           // the name of the Deployment or DaemonSet
	Container corev1.Container // the operator's, which is usually named "manager"

	labels  labels.Set
	volumes []corev1.Volume
}

// findOperator fills in the fields that describe the operator's pod. It prefers a Deployment,
// because a DaemonSet that ships alongside one is the operator's node agent.
func (p *Project) findOperator(container string) error {
	if p.findWorkload("Deployment", container) {
		return nil
	}
	if p.findWorkload("DaemonSet", container) {
		p.Pod.Node = SimulatedNode
		return nil
	}
	return fmt.Errorf("the manifests have no valid Deployment or DaemonSet with a container %q: see make render", container)
}

// findWorkload looks for the first object of the given kind that has the named container.
// If there is one, it records that object's pod as the operator's, and returns true.
func (p *Project) findWorkload(kind, container string) bool {
	for _, object := range p.Objects {
		if object.GroupVersionKind() != appsv1.SchemeGroupVersion.WithKind(kind) {
			continue
		}

		pod := As[appsv1.Deployment](object).Spec.Template // a DaemonSet has the same field
		for _, c := range pod.Spec.Containers {
			if c.Name == container {
				p.Pod.Namespace = object.GetNamespace()
				p.Pod.Account = cmp.Or(pod.Spec.ServiceAccountName, "default")
				p.Pod.Workload = object.GetName()
				p.Pod.labels = pod.Labels
				p.Pod.Container = c
				p.Pod.volumes = pod.Spec.Volumes
				return true
			}
		}
	}
	return false
}

// Flag returns the last value of the named flag in the operator's arguments, or "" if it is not
// set. It accepts both --name=value and --name value.
func (p *Project) Flag(name string) (value string) {
	for i, arg := range p.Pod.Container.Args {
		key, inlineValue, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if key == name && hasValue {
			value = inlineValue
		} else if key == name && i+1 < len(p.Pod.Container.Args) {
			value = p.Pod.Container.Args[i+1]
		}
	}
	return value
}

// IsOperatorPod reports whether object is a simulated pod of the operator itself. Its problems,
// such as a missing Secret, do not affect the local process.
func (p *Project) IsOperatorPod(object corev1.ObjectReference) bool {
	// The server shortens a longer name before it adds the random suffix.
	const maxPrefix = 58
	prefix := fmt.Sprintf("%.*s", maxPrefix, p.Pod.Workload+"-")
	return object.Kind == "Pod" && object.Namespace == p.Pod.Namespace && strings.HasPrefix(object.Name, prefix)
}
