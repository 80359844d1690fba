// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"cmp"
	"regexp"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/yamlstream"
)

// NamespaceOf returns the namespace in which object is installed, if its kind is namespaced.
func (p *Project) NamespaceOf(object *unstructured.Unstructured) string {
	if p.PrerequisiteFile(object) != "" {
		return cmp.Or(object.GetNamespace(), metav1.NamespaceDefault) // as with kubectl
	}
	return cmp.Or(object.GetNamespace(), p.ReleaseNamespace)
}

// helmOutput matches the comment that helm template puts above each object. It also matches a
// chart's usual labels, which survive a filter that drops comments.
var helmOutput = regexp.MustCompile(`(?m)^# Source: |helm\.sh/chart|managed-by: "?Helm`)

// releaseNamespace returns the namespace for objects that specify none. Many charts leave the
// choice to helm install, which takes it from a flag or from the user's kubeconfig. helmNamespace
// is the value of that flag in the make render recipe, or "" if there is none.
func releaseNamespace(objects []*unstructured.Unstructured, container string, rendered rendering, helmNamespace string) string {
	if helmNamespace != "" && !isOutsideChart(rendered.text, container) {
		return helmNamespace
	}

	// config/default is not a chart, so a guess could only hide a mistake there.
	if rendered.source != defaultOverlay {
		if namespace, ok := guessNamespace(objects, container, rendered.text); ok {
			return namespace
		}
	}
	return metav1.NamespaceDefault // as with kubectl
}

// guessNamespace infers the namespace for which the manifests were rendered. Even a chart that
// leaves metadata.namespace empty must spell the namespace out in some places, such as the subjects
// of a role binding. guessNamespace looks at the operator's workload first, and then at those
// subjects.
func guessNamespace(objects []*unstructured.Unstructured, container string, manifests []byte) (namespace string, ok bool) {
	pod, found := findOperatorPod(objects, container)
	if !found {
		return "", false
	}

	if pod.Namespace != "" {
		// A pod's ServiceAccount must be in the pod's namespace, so one without a namespace is
		// meant to be installed there.
		isAccountWithoutNamespace := func(object *unstructured.Unstructured) bool {
			return object.GetKind() == rbacv1.ServiceAccountKind && object.GetName() == pod.Account && object.GetNamespace() == ""
		}
		if helmOutput.Match(manifests) || slices.ContainsFunc(objects, isAccountWithoutNamespace) {
			return pod.Namespace, true
		}
		return "", false
	}

	bound := boundNamespaces(objects, pod.Account)
	if len(bound) == 0 || slices.Contains(bound, metav1.NamespaceDefault) {
		return "", false
	}
	return bound[0], true
}

// isOutsideChart reports whether text contains Helm output, but the workload with the operator's
// container comes from elsewhere. The chart is then just a dependency, with its own namespace.
func isOutsideChart(text []byte, container string) bool {
	if !helmOutput.Match(text) {
		return false
	}

	documents, _ := yamlstream.Split(text) // migratedObjects reports invalid manifests
	return slices.ContainsFunc(documents, func(document []byte) bool {
		objects, _ := decode(document)
		_, found := findOperatorPod(objects, container)
		return found && !helmOutput.Match(document)
	})
}

// boundNamespaces returns the namespaces in which the role bindings expect the named ServiceAccount.
func boundNamespaces(objects []*unstructured.Unstructured, account string) []string {
	var namespaces []string
	for _, object := range objects {
		for _, subject := range As[rbacv1.RoleBinding](object).Subjects { // a ClusterRoleBinding has the same field
			if subject.Kind == rbacv1.ServiceAccountKind && subject.Name == account && subject.Namespace != "" {
				namespaces = append(namespaces, subject.Namespace)
			}
		}
	}
	return namespaces
}

// setNamespaces sets the namespace of the objects that are looked up by namespace before the
// cluster runs. The rest are left to package install, which can ask the cluster whether a kind is
// namespaced.
func setNamespaces(objects []*unstructured.Unstructured, namespace string) {
	for _, object := range objects {
		isLookedUp := slices.Contains([]string{"Deployment", "DaemonSet", "Service", "Certificate"}, object.GetKind())
		if isLookedUp && object.GetNamespace() == "" {
			object.SetNamespace(namespace)
		}
	}
}
