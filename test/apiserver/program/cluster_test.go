// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
	"github.com/wherry-dev/wherry/test/apiserver/server"
)

// What a cluster does is tested with envtest, in the folder test/integration/cluster. This is about starting and stopping one.

func withCluster(o *server.Options) { o.Cluster = true }

// fill makes a Deployment and waits until all its pods are ready.
func fill(t testing.TB, c *kubernetes.Clientset, name string, replicas int32) time.Duration {
	t.Helper()
	labels := map[string]string{"app": name}
	_, err := c.AppsV1().Deployments("default").Create(t.Context(), &apps.Deployment{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: apps.DeploymentSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: core.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: core.PodSpec{Containers: []core.Container{{Name: "c", Image: "i"}}},
		}},
	}, metav1.CreateOptions{})
	must(t, err)
	return eventually(t, time.Minute, func() string {
		d, err := c.AppsV1().Deployments("default").Get(t.Context(), name, metav1.GetOptions{})
		if err != nil || d.Status.ReadyReplicas != replicas {
			return fmt.Sprintf("%d ready, %v", d.Status.ReadyReplicas, err)
		}
		return ""
	})
}

// The cluster's own watches must work. If one fails, its reflector lists again after a growing delay,
// so the cluster still converges, but a pod can wait half a minute for the scheduler.
func TestWatchesOfTheClusterDoNotFail(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--cluster", "--v", "4")

	fill(t, p.client(t), "web", 2)
	p.stop(t)

	for line := range strings.Lines(p.stderr.String()) {
		if strings.Contains(line, "unable to decode watch event") {
			t.Fatalf("a watch has failed: %s", line)
		}
	}
	if !strings.Contains(p.stderr.String(), "Caches populated") {
		t.Errorf("the log shows nothing of the reflectors, so it can't show their failures:\n%s", p.stderr)
	}
}

func TestClustersComeAndGo(t *testing.T) {
	goroutines := 0
	for round := range 7 { // enough to notice one goroutine more in each
		begun := time.Now()
		s := serve(t, withCluster)
		c := clientFor(t, s.Config())
		node, err := c.CoreV1().Nodes().Get(t.Context(), "node-1", metav1.GetOptions{})
		if err != nil || len(node.Spec.Taints) > 0 || node.Status.Conditions[3].Status != core.ConditionTrue {
			t.Fatalf("the node is not ready at once: %+v, %v", node, err)
		}
		started := time.Since(begun)
		fill(t, c, "one", 1)
		begun = time.Now()
		must(t, s.Stop())
		stopped := time.Since(begun)
		now := 0
		for end := time.Now().Add(busy * stopLimit); time.Now().Before(end); {
			time.Sleep(100 * time.Millisecond) // what ended a moment ago is still counted otherwise
			// Kubernetes' code leaves some behind at its first use, which is the process's and not the server's.
			if now = runtime.NumGoroutine(); round == 0 || now <= goroutines+3 {
				break
			}
		}
		t.Logf("round %d: started in %v, stopped in %v, left %d goroutines", round, started.Round(time.Millisecond), stopped.Round(time.Millisecond), now)
		if round == 0 {
			goroutines = now
		} else if now > goroutines+3 {
			t.Fatalf("round %d left %d goroutines, the first %d", round, now, goroutines)
		}
	}
}

func TestAFullClusterStopsInTime(t *testing.T) {
	s := serve(t, withCluster)
	t.Logf("1,000 pods were ready after %v", fill(t, clientFor(t, s.Config()), "many", 1000))
	begun := time.Now()
	must(t, s.Stop())
	if took := time.Since(begun); took > busy*2*time.Second {
		t.Errorf("it stopped after %v", took)
	}
}

// TestLeaseOfTheControllerManager: other ReplicaSet controllers look there for a rival.
func TestLeaseOfTheControllerManager(t *testing.T) {
	dir := t.TempDir()
	for _, without := range [][]string{nil, {controllers.ReplicaSets}, nil, {server.AllControllers}} {
		s := serve(t, withCluster, func(o *server.Options) { o.DataDir, o.Storage, o.Without = dir, 0, without })
		_, err := clientFor(t, s.Config()).CoordinationV1().Leases("kube-system").Get(t.Context(), controllers.ManagerName, metav1.GetOptions{})
		if (err == nil) != (without == nil) {
			t.Errorf("without %q: %v", without, err)
		}
		must(t, s.Stop())
	}
}

// BenchmarkCluster reports medians for a cluster in a process of its own. test/bench/README.md has the command.
func BenchmarkCluster(b *testing.B) {
	const settling, quiet = 15 * time.Second, 10 * time.Second // before an idle cluster is measured, and how long
	all := map[string][]float64{}
	add := func(unit string, value float64) { all[unit] = append(all[unit], value) }
	for b.Loop() {
		begun := time.Now()
		p := start(b, "--storage", "memory", "--cluster")
		c := p.client(b)
		node, err := c.CoreV1().Nodes().Get(b.Context(), "node-1", metav1.GetOptions{})
		if err != nil || node.Status.Conditions[3].Status != core.ConditionTrue {
			b.Fatalf("the node is not ready: %+v, %v", node, err)
		}
		add("ms-to-node", float64(time.Since(begun).Milliseconds()))
		add("ms-to-3-pods", float64(fill(b, c, "few", 3).Milliseconds()))

		time.Sleep(settling)
		before := measure(b, p.cmd.Process.Pid)
		time.Sleep(quiet)
		after := measure(b, p.cmd.Process.Pid)
		add("%-CPU-idle", 100*(after.cpu-before.cpu).Seconds()/quiet.Seconds())
		add("MiB-idle", float64(after.rss>>10))

		add("pods/s", 1000/fill(b, c, "many", 1000).Seconds())
		fill(b, c, "more", 4000)
		add("MiB-5000-pods", float64(measure(b, p.cmd.Process.Pid).rss>>10))
		begun = time.Now()
		p.stop(b)
		add("ms-to-stop", float64(time.Since(begun).Milliseconds()))
	}
	for unit, values := range all {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], unit)
		b.Logf("%s: %.4g", unit, values)
	}
}
