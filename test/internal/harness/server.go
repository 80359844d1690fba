// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"cmp"
	"fmt"
	"os"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/test/envtest"
)

// Wherry's tests delete objects, so a stray shell variable must not point them at the user's
// cluster. Unsetting it here also covers tests that start their own Environment. A test of the
// variable itself can still call t.Setenv.
func init() {
	if err := os.Unsetenv("USE_EXISTING_CLUSTER"); err != nil {
		panic(err)
	}
}

// StartLimit is how long a server may take to become ready.
const StartLimit = 2 * time.Minute

// Run runs a package's tests against a single server, and returns the exit code for TestMain.
// Before the tests, it calls setUp with a fully privileged configuration. The package fails if the
// server does not stop cleanly.
func Run(m *testing.M, env *envtest.Environment, setUp func(*rest.Config) error) (code int) {
	fail := func(step string, err error) int {
		fmt.Fprintf(os.Stderr, "%s: %v\n", step, err)
		return 1
	}
	config, err := start(env)
	if err != nil {
		return fail("start the API server", err)
	}
	defer func() {
		if err := env.Stop(); err != nil {
			code = fail("stop the API server", err)
		}
	}()
	if err := setUp(config); err != nil {
		return fail("set up the tests", err)
	}
	return m.Run()
}

// Start starts a server that runs until the test ends, and returns a fully privileged
// configuration.
func Start(t testing.TB, env *envtest.Environment) *rest.Config {
	t.Helper()
	config, err := start(env)
	Must(t, err)
	t.Cleanup(func() {
		if err := env.Stop(); err != nil {
			t.Error(err)
		}
	})
	return config
}

func start(env *envtest.Environment) (*rest.Config, error) {
	env.ControlPlaneStartTimeout = cmp.Or(env.ControlPlaneStartTimeout, StartLimit)
	env.ControlPlaneStopTimeout = cmp.Or(env.ControlPlaneStopTimeout, StartLimit)
	env.CRDInstallOptions.MaxTime = cmp.Or(env.CRDInstallOptions.MaxTime, Timeout)
	return env.Start()
}
