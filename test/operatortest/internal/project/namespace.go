// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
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

// placeInNamespace sets p.ReleaseNamespace, and gives it to the objects that are looked up by
// namespace before the cluster runs. The rest are left to package install, which can ask the cluster
// whether a kind is namespaced. chosen is Options.Namespace.
//
// Many charts leave the namespace to helm install, but must still spell it out in some places. In
// other manifests, a namespace that only some objects have may be a mistake.
func (p *Project) placeInNamespace(chosen string, isChart bool) error {
	named := p.namespacesOfOperator()
	unplaced := slices.IndexFunc(p.Objects, func(object *unstructured.Unstructured) bool {
		kinds := []string{"Deployment", "DaemonSet", "ServiceAccount", "Role", "RoleBinding"}
		return object.GetNamespace() == "" && slices.Contains(kinds, object.GetKind())
	})

	switch {
	case chosen != "":
		if problems := validation.IsDNS1123Label(chosen); len(problems) > 0 {
			return fmt.Errorf("the Namespace %q in operatortest.Options is invalid: %s", chosen, problems[0])
		}
		p.ReleaseNamespace = chosen
	case isChart && len(named) == 1:
		p.ReleaseNamespace = named[0]
	case unplaced < 0 || len(named) == 0 || slices.Equal(named, []string{metav1.NamespaceDefault}):
		p.ReleaseNamespace = metav1.NamespaceDefault // as with kubectl
	default:
		return fmt.Errorf("%s has no namespace, but other manifests expect the operator in %q: give it one, "+
			"or set Namespace in operatortest.Options to the namespace in which you install", Describe(p.Objects[unplaced]), named)
	}

	p.Pod.Namespace = cmp.Or(p.Pod.Namespace, p.ReleaseNamespace)
	for _, object := range p.Objects {
		if slices.Contains([]string{"Deployment", "DaemonSet", "Service", "Certificate"}, object.GetKind()) {
			object.SetNamespace(p.NamespaceOf(object))
		}
	}
	return nil
}

// namespacesOfOperator returns the namespace of the operator's workload or, if it has none, those in
// which role bindings expect its ServiceAccount.
func (p *Project) namespacesOfOperator() []string {
	if p.Pod.Namespace != "" {
		return []string{p.Pod.Namespace}
	}

	namespaces := sets.New[string]()
	for _, object := range p.Objects {
		for _, subject := range As[rbacv1.RoleBinding](object).Subjects { // a ClusterRoleBinding has the same field
			if subject.Kind == rbacv1.ServiceAccountKind && subject.Name == p.Pod.Account && subject.Namespace != "" {
				namespaces.Insert(subject.Namespace)
			}
		}
	}
	return sets.List(namespaces)
}
