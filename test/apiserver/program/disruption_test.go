// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"testing"
	"time"

	policy "k8s.io/api/policy/v1"
	crds "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/restmapper"
)

// A budget with maxUnavailable needs the scale of its pods' owner. That must also work for a kind
// that is installed after the controller has looked up another one.
func TestBudgetForALaterKind(t *testing.T) {
	p := start(t, "--storage=memory", "--cluster")
	c := p.client(t)
	budgets := c.PolicyV1().PodDisruptionBudgets("default")

	for _, name := range []string{"first", "later"} {
		member := pod(name)
		member.Labels = map[string]string{"app": name}
		member.OwnerReferences = []metav1.OwnerReference{newScalableOwner(t, p, name+".example.com")}
		_, err := c.CoreV1().Pods("default").Create(t.Context(), member, metav1.CreateOptions{})
		must(t, err)

		_, err = budgets.Create(t.Context(), &policy.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: policy.PodDisruptionBudgetSpec{
				Selector:       &metav1.LabelSelector{MatchLabels: member.Labels},
				MaxUnavailable: new(intstr.FromInt32(1)),
			},
		}, metav1.CreateOptions{})
		must(t, err)

		eventually(t, 12*time.Second, func() string {
			budget, err := budgets.Get(t.Context(), name, metav1.GetOptions{})
			must(t, err)
			if got := budget.Status.DisruptionsAllowed; got != 1 {
				return fmt.Sprintf("the %s budget allows %d disruptions, want 1: %v", name, got, budget.Status.Conditions)
			}
			return ""
		})
	}
}

// newScalableOwner installs a kind with the scale subresource, and creates an object with one
// replica. It returns when discovery lists the kind.
func newScalableOwner(t *testing.T, p *process, group string) metav1.OwnerReference {
	t.Helper()
	resource := define(t, p.config(t), group, func(crd *crds.CustomResourceDefinition) {
		crd.Spec.Versions[0].Subresources.Scale = &crds.CustomResourceSubresourceScale{
			SpecReplicasPath: ".spec.replicas", StatusReplicasPath: ".status.replicas",
		}
	})
	owner := widget(group, "owner")
	owner.Object["spec"] = map[string]any{"replicas": int64(1)}
	owner, err := resource.Namespace("default").Create(t.Context(), owner, metav1.CreateOptions{})
	must(t, err)

	kind := owner.GroupVersionKind()
	eventually(t, 12*time.Second, func() string {
		groups, err := restmapper.GetAPIGroupResources(p.client(t).Discovery())
		must(t, err)
		_, err = restmapper.NewDiscoveryRESTMapper(groups).RESTMapping(kind.GroupKind())
		return text(err)
	})
	return *metav1.NewControllerRef(owner, kind)
}
