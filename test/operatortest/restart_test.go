// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest"
)

// A test can stop and restart the operator while the cluster keeps running. The example operator
// creates a Deployment for each Website, and has admission webhooks for Websites.
func TestRestart(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster, and the operator three times: make test-long runs it")
	}
	operator := operatortest.Start(t, operatortest.Options{Dir: "../../examples/operator"})
	site := website("first")
	must(t, operator.Create(t.Context(), site))
	operator.WaitForCondition(t, site, "Ready")
	key, child := client.ObjectKeyFromObject(site), &appsv1.Deployment{}
	must(t, operator.Get(t.Context(), key, child))

	operator.Stop(t)
	must(t, operator.Delete(t.Context(), child))
	operator.Restart(t)
	operator.Eventually(t, func() error { return operator.Get(t.Context(), key, child) })

	// Restart also works on a running operator, and returns only when the webhooks answer.
	operator.Restart(t)
	must(t, operator.Create(t.Context(), website("second")))

	// Stop may be called twice. Afterwards, requests that need the webhooks fail.
	operator.Stop(t)
	operator.Stop(t)
	err := operator.Create(t.Context(), website("third"))
	expect.Contains(t, "error of Create", fmt.Sprint(err), "failed calling webhook")
}

// docs/testing.md quotes TestRestart, so it uses the name that a project has for this helper.
var must = harness.Must

func website(name string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "web.example.com/v1alpha1", "kind": "Website", "spec": map[string]any{},
		"metadata": map[string]any{"namespace": "default", "name": name},
	}}
}
