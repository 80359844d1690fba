// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package makefile_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/test/envtest/program"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// An interrupt from a script is no error, also just after the start. The webhook server may then
// need seconds to stop, because the API server has opened a connection that it has not used.
func TestInterruptsOfRunAreNoErrors(t *testing.T) {
	server, err := program.Find(t.Context(), t.Output())
	harness.Must(t, err)
	clone := linkedClone(t)
	runs := 20
	if testing.Short() {
		runs = 2
	}

	moments := []string{"export KUBECONFIG=", "Starting workers"}
	for i := range runs {
		moment := moments[i%len(moments)]
		t.Run(fmt.Sprintf("run %d after %s", i+1, moment), func(t *testing.T) {
			// Only a new sample gets new pods, for which the webhooks are called.
			harness.Must(t, os.RemoveAll(filepath.Join(clone, ".wherry")))
			cmd, lines := startMake(t, clone, "run", server)
			waitForLine(t, lines, moment)

			pressCtrlC(t, cmd)

			waitForLine(t, lines, "start it again")
			for lines.Scan() {
				if strings.Contains(lines.Text(), "Error") {
					t.Errorf("make printed %q, want no error", lines.Text())
				}
			}
		})
	}
}

// An interrupt is no error either while the example checks the cluster, before its manager starts.
func TestInterruptDuringTheFirstList(t *testing.T) {
	replicaSets := servertest.Resource{Name: "replicasets", Kind: appsv1.SchemeGroupVersion.WithKind("ReplicaSet")}
	transport, err := rest.TransportFor(servertest.New(replicaSets).Config())
	harness.Must(t, err)
	discovery := &httputil.ReverseProxy{Transport: transport, Rewrite: func(*httputil.ProxyRequest) {}}

	asked := make(chan struct{}, 1)
	mux := http.NewServeMux()
	mux.Handle("/", discovery)
	mux.HandleFunc("/apis/apps/v1/replicasets", func(_ http.ResponseWriter, request *http.Request) {
		asked <- struct{}{}
		<-request.Context().Done()
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	example := exampleCommand(t, server.URL)
	harness.Must(t, example.Start())

	select {
	case <-asked:
	case <-time.After(time.Minute):
		t.Fatal("the example listed no ReplicaSets within a minute")
	}
	harness.Must(t, example.Process.Signal(os.Interrupt))

	if err := example.Wait(); err != nil {
		t.Errorf("the example ended with %v, want status 0", err)
	}
}

// exampleCommand builds the ReplicaSet example, and returns a command that runs it on a server.
func exampleCommand(t *testing.T, serverURL string) *exec.Cmd {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "replicaset")
	build := exec.CommandContext(t.Context(), "go", "-C", root, "build", "-ldflags=-s", "-o", binary, "./examples/replicaset")
	build.Stderr = t.Output()
	harness.Must(t, build.Run())

	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	harness.Must(t, clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"test": {Server: serverURL}},
		Contexts:       map[string]*clientcmdapi.Context{"test": {Cluster: "test"}},
		CurrentContext: "test",
	}, kubeconfig))

	example := exec.CommandContext(t.Context(), binary, "--webhook-port=-1")
	example.Env = append(example.Environ(), "KUBECONFIG="+kubeconfig)
	example.Stderr = t.Output()
	return example
}
