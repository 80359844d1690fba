// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"os"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/test/envtest"
)

const existingClusterVariable = "USE_EXISTING_CLUSTER"

// needsStart reports whether env was never started, or has been stopped.
func needsStart(env *envtest.Environment) bool {
	if env.Config == nil {
		return true
	}

	// Stop keeps Config and the server's CA, but removes its URL.
	server := env.ControlPlane.APIServer
	return server != nil && len(server.CA) > 0 && server.URL == nil //nolint:staticcheck // Start still sets URL, and Stop clears it
}

// startOwnServer starts the embedded API server for env and stops it when the test ends. It never
// uses an existing cluster, because Start would overwrite the CRDs there, only for Explore to fail
// afterwards when it tries to take a snapshot.
func startOwnServer(t testing.TB, env *envtest.Environment, say func(line string)) {
	t.Helper()
	switch {
	case env.UseExistingCluster == nil:
		if strings.EqualFold(os.Getenv(existingClusterVariable), "true") {
			say("ignoring " + existingClusterVariable + ", because Explore needs a server of its own")
		}
		env.UseExistingCluster = new(false)
		defer func() { env.UseExistingCluster = nil }()
	case *env.UseExistingCluster:
		t.Fatalf("fault: Explore restores all objects before each run, which only the embedded API server can do; " +
			"leave out UseExistingCluster in the Environment")
	}

	if _, set := os.LookupEnv(withoutVariable); !set && env.WithoutControllers == nil {
		env.WithoutControllers = defaultWithCollector()
	}

	if _, err := env.Start(); err != nil {
		t.Fatalf("fault: %v", err)
	}
	t.Cleanup(func() {
		if err := env.Stop(); err != nil {
			t.Errorf("fault: %v", err)
		}
	})
}
