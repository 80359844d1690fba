// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// cluster starts a simulated cluster without these controllers, and returns a client and the argument that leads the example there.
func cluster(t *testing.T, without ...string) (client.Client, string) {
	t.Helper()
	harness.Need(t, harness.Cluster)
	env := &envtest.Environment{Cluster: true, WithoutControllers: without}
	config := harness.Start(t, env)
	c, err := client.New(config, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(path, env.KubeConfig, 0o600); err != nil {
		t.Fatal(err)
	}
	return c, "--kubeconfig=" + path
}

// What make run does: the example is the ReplicaSet controller of a cluster, also below Kubernetes' own Deployments.
func TestReplicaSetInACluster(t *testing.T) {
	c, to := cluster(t, "replicaset")
	p := start(t, "replicaset", "--sample", to)
	p.eventually("the advice follows the log of the first reconcile", func() error {
		_, rest, _ := strings.Cut(p.said.String(), "Scaled pods from 0 to ")
		if !strings.Contains(rest, "kubectl scale replicaset web") {
			return fmt.Errorf("it is not in %q", rest)
		}
		return nil
	})
	labels := map[string]string{"app": "hello"}
	d := &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "hello"},
		Spec: appsv1.DeploymentSpec{Replicas: new(int32(3)), Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "hello", Image: "hello"}}},
		}},
	}
	if err := c.Create(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	for _, change := range []struct {
		name, image string
		replicas    int32
	}{{"created", "hello", 3}, {"updated", "hello:2", 3}, {"undone", "hello", 3}, {"scaled", "hello", 5}} {
		before := d.DeepCopy()
		d.Spec.Template.Spec.Containers[0].Image, d.Spec.Replicas = change.image, &change.replicas
		if err := c.Patch(t.Context(), d, client.MergeFrom(before)); err != nil {
			t.Fatal(err)
		}
		p.eventually("the sample and the Deployment are ready when it is "+change.name, func() error {
			web := &appsv1.ReplicaSet{}
			if err := c.Get(t.Context(), sample, web); err != nil {
				return err
			}
			if err := c.Get(t.Context(), client.ObjectKeyFromObject(d), d); err != nil {
				return err
			}
			s, n := d.Status, change.replicas
			if web.Status.ReadyReplicas != 3 || s.ObservedGeneration != d.Generation || s.AvailableReplicas != n || s.UpdatedReplicas != n || s.Replicas != n {
				return fmt.Errorf("%+v, %+v", web.Status, s)
			}
			return nil
		})
	}
	p.interrupt()
}

// Two controllers would fight over every pod.
func TestReplicaSetRefusesARival(t *testing.T) {
	_, to := cluster(t)
	p := start(t, "replicaset", to)
	select {
	case <-p.exited:
	case <-time.After(timeout):
		t.Fatalf("it runs on; it said:\n%s", p.said)
	}
	if code, said := p.cmd.ProcessState.ExitCode(), p.said.String(); code != 1 || !strings.Contains(said, "already has a ReplicaSet controller") {
		t.Errorf("it ended with %d and said:\n%s", code, said)
	}
	probes := freeAddress(t)
	start(t, "replicaset", to, "--force", "--health-probe-bind-address="+probes).awaitReady(probes)
}
