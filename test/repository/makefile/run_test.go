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

// TestRun follows the first screen of the README.
func TestRun(t *testing.T) {
	server, err := program.Find(t.Context(), t.Output())
	harness.Must(t, err)
	cmd := makeCommand(t, linkedClone(t), "run")
	cmd.Env = append(cmd.Env, program.Env+"="+server)
	out, err := cmd.StdoutPipe()
	harness.Must(t, err)
	cmd.Stderr = cmd.Stdout
	harness.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // make reports the interrupt as a failure
	lines := bufio.NewScanner(out)

	export := lineWith(t, lines, "export KUBECONFIG=")
	kubeconfig, err := exec.CommandContext(t.Context(), "sh", "-c", export+` && cat "$KUBECONFIG"`).CombinedOutput()
	if err != nil {
		t.Fatalf("paste %s: %v\n%s", export, err, kubeconfig)
	}
	scale(t, kubeconfig)

	harness.Must(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))
	if got, want := lineWith(t, lines, "start it again"), ": make run"; !strings.HasSuffix(got, want) {
		t.Errorf("the advice after Ctrl-C is %q, want it to end with %q", got, want)
	}
}

// The data directory can be one of wherry cluster, where Kubernetes' own controller has written the
// status of a ReplicaSet.
func TestRunAfterAnotherController(t *testing.T) {
	server, err := program.Find(t.Context(), t.Output())
	harness.Must(t, err)
	clone := linkedClone(t)
	leaveReplicaSet(t, server, filepath.Join(clone, ".wherry"))

	for target, want := range map[string]string{"run": "export KUBECONFIG=", "run-shards": "Starting workers"} {
		t.Run(target, func(t *testing.T) {
			cmd := makeCommand(t, clone, target)
			cmd.Env = append(cmd.Env, program.Env+"="+server)
			out, err := cmd.StdoutPipe()
			harness.Must(t, err)
			cmd.Stderr = cmd.Stdout
			harness.Must(t, cmd.Start())
			t.Cleanup(func() { _ = cmd.Wait() }) // make reports the interrupt as a failure
			lines := bufio.NewScanner(out)

			lineWith(t, lines, want)
			harness.Must(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))
			lineWith(t, lines, "start it again")
		})
	}
}

// leaveReplicaSet runs a whole cluster in a data directory until a ReplicaSet has a status.
func leaveReplicaSet(t *testing.T, server, dir string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), server, "--cluster", "--data-dir", dir, "--ready-json", "--exit-on-stdin-eof")
	cmd.Stderr = t.Output()
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	harness.Must(t, inErr, outErr, cmd.Start())
	defer func() { harness.Must(t, stdin.Close(), cmd.Wait()) }()
	var ready struct{ Kubeconfig string }
	harness.Must(t, json.NewDecoder(stdout).Decode(&ready))

	c, labels := clientFor(t, []byte(ready.Kubeconfig)), map[string]string{"app": "hello"}
	hello := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "hello"}}
	hello.Spec.Selector, hello.Spec.Template.Labels = &metav1.LabelSelector{MatchLabels: labels}, labels
	hello.Spec.Template.Spec.Containers = []corev1.Container{{Name: "hello", Image: "hello"}}
	harness.Must(t, c.Create(t.Context(), hello))
	harness.Eventually(t, "the ReplicaSet has a status", func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(hello), hello); err != nil || hello.Status.Replicas == 1 {
			return err
		}
		return fmt.Errorf("it has %d replicas, want 1", hello.Status.Replicas)
	})
}

// linkedClone returns a directory with links to the sources, below a go.work that does not use it.
func linkedClone(t *testing.T) string {
	t.Helper()
	source, err := filepath.Abs(root)
	harness.Must(t, err)
	entries, err := os.ReadDir(source)
	harness.Must(t, err)
	dir := directory(t, awkwardName)
	for _, entry := range entries {
		if name := entry.Name(); name != "bin" && !strings.HasPrefix(name, ".") {
			harness.Must(t, os.Symlink(filepath.Join(source, name), filepath.Join(dir, name)))
		}
	}
	harness.Must(t, os.WriteFile(filepath.Join(dir, "..", "go.work"), []byte("go 1.26.0\n"), 0o600))
	t.Setenv("GOWORK", "")
	return dir
}

func lineWith(t *testing.T, lines *bufio.Scanner, part string) string {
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

func scale(t *testing.T, kubeconfig []byte) {
	t.Helper()
	c := clientFor(t, kubeconfig)
	web := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}}
	harness.Must(t, c.Patch(t.Context(), web, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replicas":5}}`))))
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
