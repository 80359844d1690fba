// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/envtest/program"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// casesAtOnce is the number of cases that run in parallel. They mostly wait.
const casesAtOnce = 12

func TestMain(m *testing.M) {
	ctrl.SetLogger(zap.New())
	flag.Parse()
	if !slices.ContainsFunc(os.Args, func(a string) bool { return strings.Contains(a, "test.parallel") }) {
		if err := flag.Set("test.parallel", fmt.Sprint(casesAtOnce)); err != nil {
			panic(err)
		}
	}
	m.Run()
}

// behaviour is a test case for a ReplicaSet controller.
type behaviour struct {
	name string
	run  func(*fixture)
}

// behaviours are all cases.
var behaviours = slices.Concat(scaling, adoption, scaleDown, status, failures, deletion)

// minCases is the smallest expected number of cases.
const minCases = 40

// TestBehaviour runs every case on one server, first with the example's controller, then with that of Kubernetes. With -short, it
// runs only the example's.
func TestBehaviour(t *testing.T) {
	if len(behaviours) < minCases {
		t.Errorf("there are %d cases, want %d", len(behaviours), minCases)
	}
	env := &envtest.Environment{}
	env.ControlPlane.GetAPIServer().Configure().Disable("disable-admission-plugins") // as in a cluster: a pod needs its service account
	cfg := harness.Start(t, env)
	s := scheme(t)
	if err := admissionv1.AddToScheme(s); err != nil {
		t.Fatal(err)
	}
	live, err := client.New(cfg, client.Options{Scheme: s})
	if err != nil {
		t.Fatal(err)
	}
	type side struct {
		name string
		run  func(*testing.T, *requestCounter)
	}
	sides := []side{{"ours", func(t *testing.T, c *requestCounter) { manage(t, c.config()) }}}
	if !testing.Short() {
		sides = append(sides, side{"kubernetes", runKubernetes})
	}
	for _, side := range sides {
		t.Run(side.name, func(t *testing.T) {
			counter := newRequestCounter(t, cfg)
			side.run(t, counter)
			marker := newFixture(t, side.name+"-marker", "", live, counter)
			marker.expectReplicas(marker.replicaSet("marker", 0), 0)
			t.Run("cases", func(t *testing.T) { // returns when all cases are done, before the controller stops
				for i, b := range behaviours {
					t.Run(strings.ReplaceAll(b.name, " ", "_"), func(t *testing.T) {
						t.Parallel()
						b.run(newFixture(t, fmt.Sprintf("%s-%02d", side.name, i), marker.namespace, live, counter))
					})
				}
			})
		})
	}
}

// runKubernetes runs the ReplicaSet controller of Kubernetes until the test ends.
func runKubernetes(t *testing.T, counter *requestCounter) {
	t.Helper()
	path, err := program.Find(t.Context(), os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"c": {Server: counter.url}},
		Contexts:       map[string]*clientcmdapi.Context{"c": {Cluster: "c"}},
		CurrentContext: "c",
	}, kubeconfig); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	cmd := exec.Command(path, "controllers", "--only", "replicaset", "--kubeconfig", kubeconfig)
	cmd.Stderr = os.Stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("the controller of Kubernetes: %v", err)
		}
	})
	kill := context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })
	if line, err := bufio.NewReader(stdout).ReadString('\n'); err != nil || line != "running replicaset\n" {
		t.Fatalf("the controller of Kubernetes printed %q, %v", line, err)
	}
	kill()
}

// TestCaseNames checks that the names of the cases are unique.
func TestCaseNames(t *testing.T) {
	seen := map[string]bool{}
	for _, b := range behaviours {
		if b.name == "" || b.run == nil || seen[b.name] {
			t.Errorf("case %q: the name is missing or not unique, or there is no function", b.name)
		}
		seen[b.name] = true
	}
}
