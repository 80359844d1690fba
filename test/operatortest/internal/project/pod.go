// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"cmp"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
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

// findOperatorPod returns the pod that has the named container. It prefers a Deployment, because a
// DaemonSet that ships alongside one is the operator's node agent.
func findOperatorPod(objects []*unstructured.Unstructured, container string) (pod Pod, found bool) {
	if pod, found := findPodOf("Deployment", objects, container); found {
		return pod, true
	}
	if pod, found := findPodOf("DaemonSet", objects, container); found {
		pod.Node = SimulatedNode
		return pod, true
	}
	return Pod{}, false
}

// findPodOf returns the pod of the first workload of the given kind that has the named container.
func findPodOf(kind string, objects []*unstructured.Unstructured, container string) (pod Pod, found bool) {
	for _, object := range objects {
		if object.GroupVersionKind() != appsv1.SchemeGroupVersion.WithKind(kind) {
			continue
		}

		template := As[appsv1.Deployment](object).Spec.Template // a DaemonSet has the same field
		for _, c := range template.Spec.Containers {
			if c.Name == container {
				return Pod{
					Namespace: object.GetNamespace(),
					Account:   cmp.Or(template.Spec.ServiceAccountName, "default"),
					Workload:  object.GetName(),
					Container: c,
					labels:    template.Labels,
					volumes:   template.Spec.Volumes,
				}, true
			}
		}
	}
	return Pod{}, false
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
	// The server truncates a longer name before it adds the random suffix.
	const maxPrefix = 58
	prefix := fmt.Sprintf("%.*s", maxPrefix, p.Pod.Workload+"-")
	return object.Kind == "Pod" && object.Namespace == p.Pod.Namespace && strings.HasPrefix(object.Name, prefix)
}
