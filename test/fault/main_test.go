// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// maxServers limits the API servers, and so the tests that run in parallel. They mostly wait, so
// the limit does not depend on the number of CPUs.
const maxServers = 4

var (
	scheme *runtime.Scheme
	// idleServers is a pool of API servers. A nil entry is a slot whose server is not started yet.
	idleServers = make(chan *envtest.Environment, maxServers)
)

func TestMain(m *testing.M) {
	code, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// runTests fills the pool with empty slots, runs the tests, and stops the servers they started.
func runTests(m *testing.M) (code int, err error) {
	ctrl.SetLogger(logr.Discard())
	scheme, err = newScheme()
	if err != nil {
		return 0, err
	}
	// This is only a default, because m.Run parses the command line later.
	if err := flag.Set("test.parallel", fmt.Sprint(maxServers)); err != nil {
		return 0, err
	}
	for range maxServers {
		idleServers <- nil
	}

	code = m.Run()

	for range maxServers {
		if env := <-idleServers; env != nil {
			err = errors.Join(err, env.Stop())
		}
	}
	return code, err
}

// server borrows an API server from the pool until the test ends, and starts it if necessary. A
// test must call it only once, or parallel tests could exhaust the pool and deadlock.
func server(t *testing.T) *envtest.Environment {
	t.Helper()
	env := <-idleServers
	t.Cleanup(func() { idleServers <- env })
	if env != nil {
		return env
	}

	fresh := &envtest.Environment{
		ControlPlaneStartTimeout: harness.StartLimit,
		CRDs:                     []*apiextensionsv1.CustomResourceDefinition{appCRD()},
	}
	fresh.CRDInstallOptions.MaxTime = harness.Timeout
	config, err := fresh.Start()
	harness.Must(t, err)
	env = fresh // The cleanup now puts the running server into the pool.

	c, err := client.New(config, client.Options{Scheme: scheme})
	harness.Must(t, err)
	// Objects in this namespace stand in for resources outside the cluster.
	harness.Must(t, c.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "cloud"}}))
	return env
}
