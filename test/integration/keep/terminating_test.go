// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// No event tells this operator that its Namespace is gone.
func TestUnwatchedNamespaceComesBack(t *testing.T) {
	f := newTenant(t, false)
	f.patch(f.site, `{"metadata":{"finalizers":["example.com/children"]}}`)
	everywhere := cache.ByObject{Namespaces: map[string]cache.Config{cache.AllNamespaces: {}}}
	mgr := f.newManager(ctrl.Options{Cache: cache.Options{ByObject: map[client.Object]cache.ByObject{&corev1.ConfigMap{}: everywhere}}})
	c := mgr.GetClient()
	apply := func(ctx context.Context, site *Site) (ctrl.Result, error) {
		return ctrl.Result{}, f.set.Apply(ctx, c, site, f.namespace(), f.inner.configMap("home", site.Spec.Image))
	}
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}, builder.IgnoreOwnStatus).Owns(&corev1.ConfigMap{}).Complete(reconcile.Func(
		func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			var site Site
			if err := c.Get(ctx, req.NamespacedName, &site); err != nil {
				return ctrl.Result{}, err
			}
			return keep.Status(ctx, c, &site, apply)
		})))
	f.start(mgr)
	f.eventually(f.conditions, "Ready=True/Reconciled")

	f.terminate()
	f.must(live.Delete(t.Context(), f.inner.configMap("home", "")))
	f.patch(f.site, `{"spec":{"image":"web:2"}}`)
	f.eventually(f.conditions, waiting("ChildDeleting"))

	namespace := f.namespace()
	f.wantExists(namespace)
	namespace.Spec.Finalizers = nil
	f.must(live.SubResource("finalize").Update(t.Context(), namespace))
	f.must(client.IgnoreNotFound(live.Delete(t.Context(), namespace)))

	f.eventually(f.conditions, "Ready=True/Reconciled")
	f.equal(f.inner.pages(), "home=web:2")
}

func TestKeepGoingReturnsTheWaitForANamespace(t *testing.T) {
	f := newTenant(t, true)
	f.applyFirstSpec()
	f.terminate()

	err := f.set.Apply(t.Context(), live, f.site, f.namespace(), f.inner.configMap("new", "2"), f.configMap("new", "2"))

	f.wantState(err, "Reconciling/ChildDeleting")
	f.wantError(err, fmt.Sprintf("ConfigMap %s/new", f.inner.ns))
	f.equal(f.pages(), "new=2")
}

func TestKeepGoingReturnsTheWaitForACRD(t *testing.T) {
	f := newFixture(t)
	set, owner := f.withHolders()
	set.KeepGoing = true
	held := func() client.Object { return f.object(thingYAML, "name: a", "name: a, finalizers: [example.com/slow]") }
	f.untilSuccess(func() error { return set.Apply(t.Context(), live, owner, f.object(crdYAML), held()) })
	f.must(live.Delete(t.Context(), f.object(crdYAML)))
	f.untilError(func() error {
		return live.Create(t.Context(), f.object(thingYAML, "name: a", "name: b"), client.DryRunAll)
	})

	// Kubernetes 1.29 rejects only a Create, and lets an apply through.
	strict := f.intercepted(func(verb string, obj client.Object) error {
		if verb == "patch" && obj.GetName() == "b" {
			return live.Create(t.Context(), f.object(thingYAML, "name: a", "name: b"), client.DryRunAll)
		}
		return nil
	})

	err := set.Apply(t.Context(), strict, owner, f.object(crdYAML), held(), f.object(thingYAML, "name: a", "name: b"))

	f.wantState(err, "Reconciling/ChildDeleting")
	f.wantError(err, fmt.Sprintf("Thing %s/b", f.ns))
}
