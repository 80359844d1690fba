// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"os"
	"path/filepath"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// newEnvironment returns an Environment with the CRD of App, and does not start it.
func newEnvironment() *envtest.Environment {
	return &envtest.Environment{
		ControlPlaneStartTimeout: harness.StartLimit,
		ControlPlaneStopTimeout:  harness.StartLimit,
		CRDs:                     []*apiextensionsv1.CustomResourceDefinition{appCRD()},
	}
}

func scenarioWithoutFaults() Scenario {
	scenario := newAppScenario(childThenReady)
	scenario.Skip = []string{"*"}
	return scenario
}

// Tests can share an Environment, which each call of Explore starts and stops.
func TestStoppedEnvironmentIsStarted(t *testing.T) {
	env := newEnvironment()
	for _, name := range []string{"new", "stopped"} {
		t.Run(name, func(t *testing.T) {
			runs := 0
			scenario := scenarioWithoutFaults()
			scenario.Reset = func() { runs++ }

			Explore(t, env, scenario)

			expect.Equal(t, "runs", runs, 2)
		})
	}
}

// Explore installs nothing in the cluster of the user's kubeconfig, which is a second server here.
func TestExistingClusterIsLeftAlone(t *testing.T) {
	other := &envtest.Environment{}
	otherClient, err := client.New(harness.Start(t, other), client.Options{})
	harness.Must(t, err)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	harness.Must(t, os.WriteFile(kubeconfig, other.KubeConfig, 0o600))
	t.Setenv("KUBECONFIG", kubeconfig)

	t.Run("the variable is ignored", func(t *testing.T) {
		t.Setenv("USE_EXISTING_CLUSTER", "true")
		env := newEnvironment()

		Explore(t, env, scenarioWithoutFaults())

		expect.Equal(t, "UseExistingCluster afterwards", env.UseExistingCluster, nil)
	})
	t.Run("the field is an error", func(t *testing.T) {
		env := newEnvironment()
		env.UseExistingCluster = new(true)
		recorder := &harness.LateTest{T: t}

		recorder.WantFailure(func() { Explore(recorder, env, scenarioWithoutFaults()) }, "leave out UseExistingCluster")
	})

	crds := &unstructured.UnstructuredList{}
	crds.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinitionList"))
	harness.Must(t, otherClient.List(t.Context(), crds))
	expect.Equal(t, "CRDs in the other cluster", len(crds.Items), 0)
}
