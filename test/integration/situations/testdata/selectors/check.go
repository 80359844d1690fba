// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package selectors

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const addedLabel = "example.com/added"

// checkSelectorsStay adds a label to each child and to its pods, and fails if a selector gets it.
func checkSelectorsStay(t *testing.T, children ...metav1.Object) {
	selectors := map[metav1.Object]map[string]string{}
	for _, child := range children {
		addLabel(child.GetLabels())
		switch child := child.(type) {
		case *appsv1.Deployment:
			addLabel(child.Spec.Template.Labels)
			selectors[child] = child.Spec.Selector.MatchLabels
		case *appsv1.StatefulSet:
			addLabel(child.Spec.Template.Labels)
			selectors[child] = child.Spec.Selector.MatchLabels
		case *corev1.Service:
			selectors[child] = child.Spec.Selector
		}
	}

	for _, child := range children {
		if selector := selectors[child]; len(selector) == 0 || selector[addedLabel] != "" {
			t.Errorf("the selector of %T is %v, want labels of its own, without %s", child, selector, addedLabel)
		}
	}
}

// addLabel changes labels in place, and returns them. No selector can share a nil map.
func addLabel(labels map[string]string) map[string]string {
	if labels != nil {
		labels[addedLabel] = "true"
	}
	return labels
}
