// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package makefile_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest/program"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The README's quick start must work: "make run" prints a line to paste into a shell, the example
// reconciles its sample, and Ctrl-C prints how to start again.
func TestRun(t *testing.T) {
	server, err := program.Find(t.Context(), t.Output())
	harness.Must(t, err)
	cmd, lines := startMake(t, linkedClone(t), "run", server)

	export := waitForLine(t, lines, "export KUBECONFIG=")
	kubeconfig, err := exec.CommandContext(t.Context(), "sh", "-c", export+` && cat "$KUBECONFIG"`).CombinedOutput()
	if err != nil {
		t.Fatalf("paste %s: %v\n%s", export, err, kubeconfig)
	}
	checkSampleScales(t, kubeconfig)

	pressCtrlC(t, cmd)
	got := waitForLine(t, lines, "start it again")
	if want := ": make run"; !strings.HasSuffix(got, want) {
		t.Errorf("the advice after Ctrl-C is %q, want it to end with %q", got, want)
	}
}

// The example must also start on a data directory from "wherry cluster", in which Kubernetes' own
// controller has written the status of a ReplicaSet.
func TestRunAfterAnotherController(t *testing.T) {
	server, err := program.Find(t.Context(), t.Output())
	harness.Must(t, err)
	clone := linkedClone(t)
	storeReplicaSetWithStatus(t, server, filepath.Join(clone, ".wherry"))

	for target, startedMessage := range map[string]string{
		"run":        "export KUBECONFIG=",
		"run-shards": "Starting workers",
	} {
		t.Run(target, func(t *testing.T) {
			cmd, lines := startMake(t, clone, target, server)
			waitForLine(t, lines, startedMessage)

			pressCtrlC(t, cmd)
			waitForLine(t, lines, "start it again")
		})
	}
}

// startMake starts a make target with an existing API server binary. It returns the process and its
// combined output.
func startMake(t *testing.T, dir, target, server string) (*exec.Cmd, *bufio.Scanner) {
	t.Helper()
	cmd := makeCommand(t, dir, target)
	cmd.Env = append(cmd.Env, program.Env+"="+server)
	out, err := cmd.StdoutPipe()
	harness.Must(t, err)
	cmd.Stderr = cmd.Stdout

	harness.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // make reports the interrupt as a failure
	return cmd, bufio.NewScanner(out)
}

// pressCtrlC interrupts the command's whole process group, as a terminal does.
func pressCtrlC(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	harness.Must(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))
}

// storeReplicaSetWithStatus runs a whole cluster in a data directory until a ReplicaSet has a
// status.
func storeReplicaSetWithStatus(t *testing.T, server, dir string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), server,
		"--cluster", "--data-dir", dir, "--ready-json", "--exit-on-stdin-eof")
	cmd.Stderr = t.Output()
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	harness.Must(t, inErr, outErr, cmd.Start())
	defer func() { harness.Must(t, stdin.Close(), cmd.Wait()) }() // closing stdin stops it

	// With --ready-json, the server prints its kubeconfig once it is ready.
	var ready struct{ Kubeconfig string }
	harness.Must(t, json.NewDecoder(stdout).Decode(&ready))

	c := clientFor(t, []byte(ready.Kubeconfig))
	labels := map[string]string{"app": "hello"}
	hello := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "hello"}}
	hello.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	hello.Spec.Template.Labels = labels
	hello.Spec.Template.Spec.Containers = []corev1.Container{{Name: "hello", Image: "hello"}}
	harness.Must(t, c.Create(t.Context(), hello))

	harness.Eventually(t, "the ReplicaSet has a status", func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(hello), hello); err != nil {
			return err
		}
		if hello.Status.Replicas != 1 {
			return fmt.Errorf("it has %d replicas, want 1", hello.Status.Replicas)
		}
		return nil
	})
}

// linkedClone imitates a fresh clone with links to this checkout. Its parent directory has an
// unrelated go.work, which the Makefile must ignore.
func linkedClone(t *testing.T) string {
	t.Helper()
	source, err := filepath.Abs(root)
	harness.Must(t, err)
	entries, err := os.ReadDir(source)
	harness.Must(t, err)
	dir := newDirNamed(t, awkwardName)

	for _, entry := range entries {
		if name := entry.Name(); name != "bin" && !strings.HasPrefix(name, ".") {
			harness.Must(t, os.Symlink(filepath.Join(source, name), filepath.Join(dir, name)))
		}
	}
	harness.Must(t, os.WriteFile(filepath.Join(dir, "..", "go.work"), []byte("go 1.27.0\n"), 0o600))
	t.Setenv("GOWORK", "")
	return dir
}

// waitForLine reads and logs lines until one contains part, and returns that line.
func waitForLine(t *testing.T, lines *bufio.Scanner, part string) string {
	t.Helper()
	for lines.Scan() {
		t.Log(lines.Text())
		if strings.Contains(lines.Text(), part) {
			return lines.Text()
		}
	}
	t.Fatalf("make has ended without a line with %q: %v", part, lines.Err())
	return ""
}

func clientFor(t *testing.T, kubeconfig []byte) client.Client {
	t.Helper()
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	scheme := runtime.NewScheme()
	harness.Must(t, err, appsv1.AddToScheme(scheme))
	c, err := client.New(config, client.Options{Scheme: scheme})
	harness.Must(t, err)
	return c
}

// checkSampleScales scales the example's ReplicaSet to five pods, and waits until they are ready.
func checkSampleScales(t *testing.T, kubeconfig []byte) {
	t.Helper()
	c := clientFor(t, kubeconfig)
	web := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}}
	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replicas":5}}`))
	harness.Must(t, c.Patch(t.Context(), web, patch))

	harness.Eventually(t, "the ReplicaSet is scaled", func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(web), web); err != nil {
			return err
		}
		if web.Status.ReadyReplicas != 5 {
			return fmt.Errorf("%d pods are ready, want 5", web.Status.ReadyReplicas)
		}
		return nil
	})
}
