// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"cmp"
	"errors"
	"fmt"
	"path"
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

// findOperatorPod returns the pod in which objects run the operator.
func findOperatorPod(objects []*unstructured.Unstructured) (Pod, error) {
	name, err := operatorContainer(objects)
	if err != nil {
		return Pod{}, err
	}
	object, container := workload.Find(objects, name)
	template := As[appsv1.Deployment](object).Spec.Template // a DaemonSet has the same field
	pod := Pod{
		Namespace: object.GetNamespace(),
		Account:   cmp.Or(template.Spec.ServiceAccountName, "default"),
		Workload:  object.GetName(),
		Container: As[corev1.Container](&unstructured.Unstructured{Object: container}),
		labels:    template.Labels,
		volumes:   template.Spec.Volumes,

		certificateSecret: workload.CertificateSecret(container),
	}
	if object.GetKind() == "DaemonSet" {
		pod.Node = SimulatedNode
	}

	// The image of a generated project has the operator at this path, so earlier words are a wrapper.
	if i := slices.Index(pod.Container.Command, "/manager"); i > 0 {
		pod.Container.Command = pod.Container.Command[i:]
	}
	return pod, nil
}

// operatorContainer returns the name of the container that runs the operator. It picks the one
// named "manager" or, failing that, the only one that is not a known sidecar. It looks in
// Deployments first, and then in DaemonSets.
func operatorContainer(objects []*unstructured.Unstructured) (string, error) {
	var names []string
	for _, kind := range []string{"Deployment", "DaemonSet"} {
		names = append(names, mainContainers(objects, kind)...)
		if slices.Contains(names, workload.Manager) {
			return workload.Manager, nil
		}
		if len(names) == 1 {
			return names[0], nil
		}
	}

	if len(names) == 0 {
		return "", errors.New("the manifests have no Deployment or DaemonSet that is valid: let make render print one that runs the operator")
	}
	return "", fmt.Errorf("the operator may be any of the containers %q: name its container %q, "+
		"or let make render print manifests without the others", names, workload.Manager)
}

// mainContainers returns the names of the containers in all workloads of a kind, except for known
// sidecars.
func mainContainers(objects []*unstructured.Unstructured, kind string) []string {
	var names []string
	for _, object := range objects {
		if object.GroupVersionKind() != appsv1.SchemeGroupVersion.WithKind(kind) {
			continue
		}

		pod := As[appsv1.Deployment](object).Spec.Template // a DaemonSet has the same field
		var inPod []string
		for _, c := range pod.Spec.Containers {
			if c.Name != "" && !strings.Contains(c.Name+" "+c.Image, "kube-rbac-proxy") {
				inPod = append(inPod, c.Name)
			}
		}

		preferred := pod.Annotations["kubectl.kubernetes.io/default-container"]
		if slices.Contains(inPod, preferred) && !slices.Contains(inPod, workload.Manager) {
			inPod = []string{preferred}
		}
		names = append(names, inPod...)
	}
	return names
}

// checkCommand returns an error if the container starts the operator through a wrapper such as sh
// -c. A test replaces the first word of the command with the binary that it built, which would then
// receive the wrapper's arguments.
func (p Pod) checkCommand() error {
	command, wrappers := p.Container.Command, []string{"sh", "bash", "ash", "env", "tini", "dumb-init"}
	if len(command) == 0 || !slices.Contains(wrappers, path.Base(command[0])) {
		return nil
	}
	return fmt.Errorf("the operator's container runs %s: let make render print manifests whose command is the operator's binary", command[0])
}

// IsOperatorPod reports whether object is a simulated pod of the operator itself. Its problems,
// such as a missing Secret, do not affect the local process.
func (p *Project) IsOperatorPod(object corev1.ObjectReference) bool {
	// The server truncates a longer name before it adds the random suffix.
	const maxPrefix = 58
	prefix := fmt.Sprintf("%.*s", maxPrefix, p.Pod.Workload+"-")
	return object.Kind == "Pod" && object.Namespace == p.Pod.Namespace && strings.HasPrefix(object.Name, prefix)
}
