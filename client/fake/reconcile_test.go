// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// Greeter is the reconciler of the example in docs/testing.md.
type Greeter struct{ client.Client }

func (r *Greeter) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	var cm corev1.ConfigMap
	if err := r.Get(ctx, req.NamespacedName, &cm); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	if cm.Data["name"] == "" {
		return reconcile.Result{}, nil
	}
	cm.Data["greeting"] = "Hello, " + cm.Data["name"] + "!"
	return reconcile.Result{}, r.Update(ctx, &cm)
}

func TestReconcileAddsAGreeting(t *testing.T) {
	cm := &corev1.ConfigMap{
		Namespace: "default",
		Name:      "hello",
		Data:      map[string]string{"name": "world"},
	}
	c := fake.NewClientBuilder().WithObjects(cm).Build()
	key := client.ObjectKeyFromObject(cm)

	r := &Greeter{Client: c}
	if _, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: key}); err != nil {
		t.Fatal(err)
	}

	if err := c.Get(t.Context(), key, cm); err != nil {
		t.Fatal(err)
	}
	if got := cm.Data["greeting"]; got != "Hello, world!" {
		t.Errorf("the greeting is %q", got)
	}
}
