// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package cluster_test runs workloads in the small cluster of the embedded API server. Tests that change nodes or restore a snapshot
// are not parallel.
package cluster_test

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/kubetools"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const simulate = "wherry.dev/simulate"

var (
	env  *envtest.Environment
	c    client.Client
	kube *kubernetes.Clientset
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(run(m))
}

func run(m *testing.M) int {
	// Some tests run the shell blocks of a page.
	if err := kubetools.Kubectl(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}

	env = &envtest.Environment{Cluster: true}
	return harness.Run(m, env, func(config *rest.Config) (err error) {
		if c, err = client.New(config, client.Options{}); err != nil {
			return err
		}
		kube, err = kubernetes.NewForConfig(config)
		return err
	})
}

var eventually = harness.Eventually

// namespace makes one for the test.
func namespace(t *testing.T) string {
	t.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "test-"}}
	create(t, ns)
	t.Cleanup(func() {
		if err := c.Delete(context.Background(), ns); err != nil {
			t.Error(err)
		}
	})
	return ns.Name
}

func create(t *testing.T, objects ...client.Object) {
	t.Helper()
	for _, o := range objects {
		if err := c.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
}

// patch changes an object, whatever the cluster has written to it meanwhile.
func patch(t *testing.T, o client.Object, change func()) {
	t.Helper()
	before := o.DeepCopyObject().(client.Object)
	change()
	if err := c.Patch(context.WithoutCancel(t.Context()), o, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
}

// template returns pods with one container and these annotations.
func template(app string, annotations map[string]string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": app}, Annotations: annotations},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "example.com/" + app}}},
	}
}

func selector(app string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
}

func deployment(ns, name string, replicas int32) *appsv1.Deployment {
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name},
		Spec:       appsv1.DeploymentSpec{Replicas: &replicas, Selector: selector(name), Template: template(name, nil)},
	}
}

// available waits until a Deployment has all its pods, and no old ones.
func available(t *testing.T, d *appsv1.Deployment) {
	t.Helper()
	eventually(t, d.Name+" is available", func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(d), d); err != nil {
			return err
		}
		n, s := *d.Spec.Replicas, d.Status
		if s.ObservedGeneration != d.Generation || s.AvailableReplicas != n || s.UpdatedReplicas != n || s.Replicas != n {
			return fmt.Errorf("want %d of generation %d, have %+v", n, d.Generation, s)
		}
		return nil
	})
}

// pods returns the pods of an app that are not to be deleted.
func pods(t *testing.T, ns, app string) (alive []corev1.Pod) {
	t.Helper()
	var list corev1.PodList
	if err := c.List(t.Context(), &list, client.InNamespace(ns), client.MatchingLabels{"app": app}); err != nil {
		t.Fatal(err)
	}
	for _, p := range list.Items {
		if p.DeletionTimestamp == nil {
			alive = append(alive, p)
		}
	}
	return alive
}

func conditionOf(p *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	for _, c := range p.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return corev1.PodCondition{}
}
