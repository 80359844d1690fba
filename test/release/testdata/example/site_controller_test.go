// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"

	"example.com/shop/api/v1alpha1"
)

// The reconciler of docs/finalizers.md adds a Site's route, and removes it with the Site.
func TestRoute(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme, corev1.AddToScheme)
	site := readSample(t, "shop_v1alpha1_site.yaml", &v1alpha1.Site{})
	hasRoute := func() bool {
		var routes corev1.ConfigMap
		must(t, operator.Get(t.Context(), client.ObjectKey{Namespace: site.Namespace, Name: "routes"}, &routes))
		return routes.Data[site.Name] != ""
	}

	must(t, operator.Create(t.Context(), site))
	operator.WaitForCondition(t, site, "Ready")
	if !hasRoute() {
		t.Error("the ready Site has no route")
	}

	must(t, operator.Delete(t.Context(), site))
	operator.WaitUntilGone(t, site)
	if hasRoute() {
		t.Error("the deleted Site still has its route")
	}
}
