// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// With these variables, the test binary runs node agents instead of tests.
const (
	nodesVariable      = "AGENT_NODES"
	kubeconfigVariable = "AGENT_KUBECONFIG"
)

func TestMain(m *testing.M) {
	nodes := strings.Fields(os.Getenv(nodesVariable))
	if len(nodes) == 0 {
		os.Exit(m.Run())
	}
	err := runAgents(nodes, []byte(os.Getenv(kubeconfigVariable)))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// Two node agents that disagree on whether an object is ready overwrite each other's status
// forever. The loop detector must report that, and name several writers as a cause.
func TestSeveralWritersOfOneStatus(t *testing.T) {
	env := &envtest.Environment{}
	c, err := client.New(harness.Start(t, env), client.Options{})
	must(t, err)
	must(t, policyv1.AddToScheme(c.Scheme()))
	// Any kind with conditions will do.
	must(t, c.Create(t.Context(), &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"},
	}))

	// Each string is one process, with the names of the nodes whose agents it runs.
	tests := map[string][]string{
		"a process for each agent": {"sick", "well"},
		// A test of an agent runs them like this. The loop detector then takes the writes of both
		// for its own.
		"one process for both": {"sick well"},
	}
	for name, processes := range tests {
		t.Run(name, func(t *testing.T) {
			report := firstLoopReport(t, processes, env.KubeConfig)

			expect.Contains(t, "the report", report, "status.conditions of PodDisruptionBudget default/web")
			expect.Contains(t, "the report", report, "several processes write this status")
		})
	}
}

// firstLoopReport starts a process for each list of nodes, and returns the first log line about a
// loop.
func firstLoopReport(t *testing.T, processes []string, kubeconfig []byte) string {
	logs, output, err := os.Pipe()
	must(t, err)
	t.Cleanup(func() { must(t, logs.Close(), output.Close()) })

	for _, nodes := range processes {
		cmd := exec.Command(os.Args[0]) // see TestMain
		cmd.Env = append(os.Environ(), nodesVariable+"="+nodes, kubeconfigVariable+"="+string(kubeconfig))
		cmd.Stdout, cmd.Stderr = output, os.Stderr
		input, err := cmd.StdinPipe() // closing it stops the process
		must(t, err)
		must(t, cmd.Start())
		t.Cleanup(func() { must(t, input.Close(), cmd.Wait()) })
	}

	must(t, logs.SetReadDeadline(time.Now().Add(patience)))
	report, err := bufio.NewReader(logs).ReadString('\n')
	if err != nil {
		t.Fatalf("no loop was reported: %v", err)
	}
	return report
}

// runAgents runs a manager for each node until the standard input ends, and prints their log lines
// about loops.
func runAgents(nodes []string, kubeconfig []byte) error {
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	if err != nil {
		return err
	}
	config.QPS = -1
	scheme := runtime.NewScheme()
	err = policyv1.AddToScheme(scheme)
	if err != nil {
		return err
	}

	log.SetLogger(funcr.New(func(_, line string) {
		if strings.Contains(line, "in a loop") {
			fmt.Println(line)
		}
	}, funcr.Options{}))

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ended := make(chan error, len(nodes))
	for _, node := range nodes {
		mgr, err := manager.New(config, manager.Options{
			Scheme:  scheme,
			Metrics: metricsserver.Options{BindAddress: "0"},
		})
		if err != nil {
			return err
		}
		reconciler := reconcile.AsReconciler(mgr.GetClient(), agent{mgr.GetClient(), node})
		err = builder.ControllerManagedBy(mgr).For(&policyv1.PodDisruptionBudget{}).Complete(reconciler)
		if err != nil {
			return err
		}
		go func() { ended <- mgr.Start(ctx) }()
	}

	_, _ = io.Copy(io.Discard, os.Stdin) // an error ends the input too
	stop()
	for range nodes {
		err = errors.Join(err, <-ended)
	}
	return err
}

// agent reports the state of its node as that of the whole object.
type agent struct {
	client client.Client
	node   string
}

func (a agent) Reconcile(ctx context.Context, obj *policyv1.PodDisruptionBudget) (reconcile.Result, error) {
	return keep.Status(ctx, a.client, obj, func(context.Context, *policyv1.PodDisruptionBudget) (reconcile.Result, error) {
		time.Sleep(10 * time.Millisecond) // leaves some CPU time to other tests
		if a.node == "sick" {
			return reconcile.Result{}, keep.Waiting("DiskMissing", "the node has no disk")
		}
		return reconcile.Result{}, nil
	})
}
