// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// startCluster starts a simulated cluster without the named controllers. It returns a client, and
// the flag that connects an example to that cluster.
func startCluster(t *testing.T, withoutControllers ...string) (c client.Client, kubeconfigFlag string) {
	t.Helper()
	env := &envtest.Environment{Cluster: true, WithoutControllers: withoutControllers}
	c, err := client.New(harness.Start(t, env), client.Options{})
	harness.Must(t, err)

	path := filepath.Join(t.TempDir(), "kubeconfig")
	harness.Must(t, os.WriteFile(path, env.KubeConfig, 0o600))
	return c, "--kubeconfig=" + path
}

// As in "make run", the example replaces the cluster's ReplicaSet controller. Both its own sample
// and the ReplicaSets of a Deployment must get their pods.
func TestReplicaSetInACluster(t *testing.T) {
	c, kubeconfigFlag := startCluster(t, "replicaset")
	p := startExample(t, "replicaset", "--sample", kubeconfigFlag)
	p.eventually("a command to try is printed after the first reconcile", func() error {
		_, afterReconcile, _ := strings.Cut(p.output.String(), "Scaled pods from 0 to ")
		if !strings.Contains(afterReconcile, "kubectl scale replicaset web") {
			return fmt.Errorf("there is no kubectl command in %q", afterReconcile)
		}
		return nil
	})

	labels := map[string]string{"app": "hello"}
	deployment := &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "hello"},
		Spec: appsv1.DeploymentSpec{
			Replicas: new(int32(3)),
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "hello", Image: "hello"}}},
			},
		},
	}
	harness.Must(t, c.Create(t.Context(), deployment))

	for _, step := range []struct {
		name, image string
		replicas    int32
	}{
		{name: "created", image: "hello", replicas: 3},
		{name: "updated", image: "hello:2", replicas: 3},
		{name: "rolled back", image: "hello", replicas: 3},
		{name: "scaled", image: "hello", replicas: 5},
	} {
		before := deployment.DeepCopy()
		deployment.Spec.Template.Spec.Containers[0].Image = step.image
		deployment.Spec.Replicas = new(step.replicas)
		harness.Must(t, c.Patch(t.Context(), deployment, client.MergeFrom(before)))

		p.eventually("all pods are ready after the Deployment is "+step.name, func() error {
			return errors.Join(checkSampleReady(t, c), checkRolledOut(t, c, deployment, step.replicas))
		})
	}
	p.stopGracefully()
}

// checkSampleReady returns an error unless all pods of the ReplicaSet from --sample are ready.
func checkSampleReady(t *testing.T, c client.Client) error {
	var set appsv1.ReplicaSet
	if err := c.Get(t.Context(), sampleKey, &set); err != nil {
		return err
	}
	if set.Status.ReadyReplicas != sampleReplicas {
		return fmt.Errorf("the sample has %d ready pods, want %d", set.Status.ReadyReplicas, sampleReplicas)
	}
	return nil
}

// checkRolledOut reads d, and returns an error unless it has this many available pods and no old
// ones.
func checkRolledOut(t *testing.T, c client.Client, d *appsv1.Deployment, want int32) error {
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(d), d); err != nil {
		return err
	}
	isRolledOut := d.Status.ObservedGeneration == d.Generation &&
		d.Status.AvailableReplicas == want &&
		d.Status.UpdatedReplicas == want &&
		d.Status.Replicas == want
	if !isRolledOut {
		return fmt.Errorf("got the status %+v, want %d pods of generation %d", d.Status, want, d.Generation)
	}
	return nil
}

// If the cluster has its own ReplicaSet controller, the example starts only with --force, because
// the two would fight over every pod.
func TestReplicaSetRefusesARival(t *testing.T) {
	_, kubeconfigFlag := startCluster(t)

	p := startExample(t, "replicaset", kubeconfigFlag)
	expect.Equal(t, "exit code", p.awaitExit(), 1)
	expect.Contains(t, "output", p.output.String(), "already has a ReplicaSet controller")

	probes := freeAddress(t)
	forced := startExample(t, "replicaset", kubeconfigFlag, "--force", "--health-probe-bind-address="+probes)
	forced.awaitReady(probes)
}
