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

// maxServers is how many explorations run side by side. They mostly wait, so it does not depend on the processors.
const maxServers = 4

var (
	scheme *runtime.Scheme
	// servers has those that no test uses. A nil one is not started yet.
	servers = make(chan *envtest.Environment, maxServers)
)

func TestMain(m *testing.M) {
	code, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func runTests(m *testing.M) (code int, err error) {
	ctrl.SetLogger(logr.Discard())
	scheme, err = newScheme()
	if err != nil {
		return 0, err
	}
	if err := flag.Set("test.parallel", fmt.Sprint(maxServers)); err != nil { // the command line is read later, and wins
		return 0, err
	}
	for range maxServers {
		servers <- nil
	}
	code = m.Run()
	for range maxServers {
		if env := <-servers; env != nil {
			err = errors.Join(err, env.Stop())
		}
	}
	return code, err
}

// server returns a server that the test has for itself until it ends. A test must call it only once.
func server(t *testing.T) *envtest.Environment {
	t.Helper()
	env := <-servers
	t.Cleanup(func() { servers <- env })
	if env != nil {
		return env
	}
	fresh := &envtest.Environment{ControlPlaneStartTimeout: harness.StartLimit, CRDs: []*apiextensionsv1.CustomResourceDefinition{appCRD()}}
	fresh.CRDInstallOptions.MaxTime = harness.Timeout
	config, err := fresh.Start()
	harness.Must(t, err)
	env = fresh
	c, err := client.New(config, client.Options{Scheme: scheme})
	harness.Must(t, err)
	// This namespace stands for what is outside the cluster.
	harness.Must(t, c.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "cloud"}}))
	return env
}
