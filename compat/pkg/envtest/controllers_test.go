// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// patience is how long anything may take that must happen.
const patience = time.Minute

// gone waits until an object is not there any more.
func gone(t *testing.T, c client.Client, obj client.Object) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		err := c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
		if apierrors.IsNotFound(err) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%s is still there after %v (%v)", obj.GetName(), patience, err)
		}
	}
}

// TestSuitesForAStockEnvtest does what suites do that count on a server without a
// garbage collector: it invents an owner, and finishes a deletion in the foreground
// itself. Deleted namespaces go away all the same.
func TestSuitesForAStockEnvtest(t *testing.T) {
	c := start(t, &envtest.Environment{})
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "suite"}}
	owned := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "suite", Name: "owned", OwnerReferences: []metav1.OwnerReference{
		{APIVersion: "apps/v1", Kind: "Deployment", Name: "invented", UID: "1234"},
	}}}
	owner := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "suite", Name: "owner"}}
	for _, obj := range []client.Object{namespace, owned, owner} {
		if err := c.Create(t.Context(), obj); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Delete(t.Context(), owner, client.PropagationPolicy(metav1.DeletePropagationForeground)); err != nil {
		t.Fatal(err)
	}
	time.Sleep(3 * time.Second) // the collector needs one
	for _, obj := range []client.Object{owned, owner} {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj); err != nil {
			t.Errorf("%s was collected: %v", obj.GetName(), err)
		}
	}
	owner.Finalizers = nil
	if err := c.Update(t.Context(), owner); err != nil {
		t.Fatal(err)
	}
	gone(t, c, owner)
	if err := c.Delete(t.Context(), namespace); err != nil {
		t.Fatal(err)
	}
	gone(t, c, namespace)
}

func start(t *testing.T, env *envtest.Environment) client.Client {
	t.Helper()
	config, err := env.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := env.Stop(); err != nil {
			t.Error(err)
		}
	})
	c, err := client.New(config, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestClusterCollectsGarbage(t *testing.T) {
	c := start(t, &envtest.Environment{Cluster: true, ControlPlaneStartTimeout: patience})
	owned := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "owned", OwnerReferences: []metav1.OwnerReference{
		{APIVersion: "v1", Kind: "ConfigMap", Name: "deleted", UID: "1234"},
	}}}
	if err := c.Create(t.Context(), owned); err != nil {
		t.Fatal(err)
	}
	gone(t, c, owned)
}
