// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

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

	certificateSecret string // where the operator keeps a webhook certificate of its own making, or ""
}

// findOperatorPod returns the pod that has the named container.
func findOperatorPod(objects []*unstructured.Unstructured, name string) (pod Pod, found bool) {
	object, container := workload.Find(objects, name)
	if object == nil {
		return Pod{}, false
	}

	template := As[appsv1.Deployment](object).Spec.Template // a DaemonSet has the same field
	index := slices.IndexFunc(template.Spec.Containers, func(c corev1.Container) bool { return c.Name == name })
	if index < 0 {
		return Pod{}, false // the workload is invalid
	}

	pod = Pod{
		Namespace: object.GetNamespace(),
		Account:   cmp.Or(template.Spec.ServiceAccountName, "default"),
		Workload:  object.GetName(),
		Container: template.Spec.Containers[index],
		labels:    template.Labels,
		volumes:   template.Spec.Volumes,

		certificateSecret: workload.CertificateSecret(container),
	}
	if object.GetKind() == "DaemonSet" {
		pod.Node = SimulatedNode
	}
	return pod, true
}

// IsOperatorPod reports whether object is a simulated pod of the operator itself. Its problems,
// such as a missing Secret, do not affect the local process.
func (p *Project) IsOperatorPod(object corev1.ObjectReference) bool {
	// The server truncates a longer name before it adds the random suffix.
	const maxPrefix = 58
	prefix := fmt.Sprintf("%.*s", maxPrefix, p.Pod.Workload+"-")
	return object.Kind == "Pod" && object.Namespace == p.Pod.Namespace && strings.HasPrefix(object.Name, prefix)
}
