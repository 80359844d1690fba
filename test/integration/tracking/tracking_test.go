// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/shards"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// In these tests, the Site "a" refers to the Secret "login". Its operator copies the Secret's user
// and the names of the Site's pages into a child ConfigMap, for which awaitConfig waits.

// A change of an object that a reconcile has read triggers it again, even if the read bypassed the
// cache or found nothing.
func TestReference(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]ctrl.Options{"cached": {}, "live": withLiveSecrets()} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.startOperator(options, setUpSiteController)
			f.awaitConfig(siteConfig{})

			f.checkSecretChangesArrive()

			expect.Equal(t, "Secrets were read from the server", f.secretGets.Load() > 0, name == "live")
		})
	}
}

// checkSecretChangesArrive creates, changes, replaces and deletes the Secret of the Site.
func (f *fixture) checkSecretChangesArrive() {
	secret := f.createSecret("login", "late")
	f.awaitConfig(siteConfig{user: "late"})

	f.patch(secret, `{"stringData":{"user":"changed"}}`)
	f.awaitConfig(siteConfig{user: "changed"})

	other := f.createSecret("other", "other")
	f.patch(f.site, `{"spec":{"secret":"other"}}`)
	f.awaitConfig(siteConfig{user: "other"})

	f.must(live.Delete(f.Context(), other))
	f.awaitConfig(siteConfig{})
}

// An object that enters or leaves the result of a List triggers a reconcile.
func TestListBySelector(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.startOperator(ctrl.Options{}, setUpSiteController)
	f.awaitConfig(siteConfig{})
	page := &corev1.ConfigMap{ObjectMeta: f.objectMeta("home")}
	f.must(live.Create(t.Context(), page))

	for _, step := range []struct{ site, wantPages string }{
		{site: "a", wantPages: "/home"},
		{site: "b", wantPages: ""},
		{site: "a", wantPages: "/home"},
	} {
		f.patch(page, fmt.Sprintf(`{"metadata":{"labels":{"site":%q}}}`, step.site))
		f.awaitConfig(siteConfig{pages: step.wantPages})
	}

	f.must(live.Delete(t.Context(), page))
	f.awaitConfig(siteConfig{})
}

// The same holds for a List that uses a field index.
func TestListByIndex(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	var listedPages atomic.Value
	f.startOperator(ctrl.Options{}, func(mgr ctrl.Manager) error {
		siteOf := func(obj client.Object) []string { return []string{obj.(*corev1.ConfigMap).Data["site"]} }
		f.must(mgr.GetFieldIndexer().IndexField(t.Context(), &corev1.ConfigMap{}, "site", siteOf))

		return trackReads(mgr, &Site{}, func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			var pages corev1.ConfigMapList
			err := mgr.GetClient().List(ctx, &pages, client.InNamespace(req.Namespace),
				client.MatchingFields{"site": req.Name})
			listedPages.Store(joinNames(pages.Items))
			return ctrl.Result{}, err
		})
	})
	page := &corev1.ConfigMap{ObjectMeta: f.objectMeta("home")}
	f.must(live.Create(t.Context(), page))

	for _, step := range []struct{ site, wantPages string }{
		{site: "b", wantPages: ""},
		{site: "a", wantPages: "/home"},
		{site: "b", wantPages: ""},
	} {
		f.patch(page, fmt.Sprintf(`{"data":{"site":%q}}`, step.site))
		f.awaitValue(func() string { return fmt.Sprint(listedPages.Load()) }, step.wantPages)
	}
}

// Children.Apply reads the child, so an edit or a deletion is undone without Owns.
func TestChildIsRepaired(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.createSecret("login", "me")
	f.startOperator(ctrl.Options{}, setUpSiteController)
	f.awaitConfig(siteConfig{user: "me"})

	f.patch(f.child(), `{"data":{"user":"somebody"}}`)
	f.awaitConfig(siteConfig{user: "me"})

	f.must(live.Delete(t.Context(), f.child()))
	f.awaitConfig(siteConfig{user: "me"})
}

// A restarted operator that finds its child up to date must not write it again.
func TestRestartSendsNoWrite(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.createSecret("login", "me")
	stop := f.startOperator(withLiveSecrets(), setUpSiteController)
	f.awaitConfig(siteConfig{user: "me"})
	stop()

	f.writes.Store(0)
	var done atomic.Bool
	f.startOperator(withLiveSecrets(), func(mgr ctrl.Manager) error {
		return trackReads(mgr, &Site{}, func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			result, err := (&siteReconciler{mgr.GetClient()}).Reconcile(ctx, req)
			done.Store(err == nil)
			return result, err
		})
	})
	harness.Within(t, timeout, "a reconcile has succeeded", done.Load)

	expect.Equal(t, "writes of the restarted operator", f.writes.Load(), 0)
}

// An edit of a namespaced child also reaches a cluster-scoped owner. The child is unstructured, so
// it is read from the server.
func TestClusterScopedOwnerOfCustomResource(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	owner := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: f.ns}}
	f.must(live.Create(t.Context(), owner))

	list := &unstructured.UnstructuredList{
		Object: map[string]any{"apiVersion": "example.com/v1", "kind": "SiteList"},
	}
	sites := keep.Children{FieldOwner: "role-operator", Kinds: []client.ObjectList{list}}
	mgr, err := ctrl.NewManager(cfg, withTestDefaults(ctrl.Options{}))
	f.must(err)
	f.must(trackReads(mgr, owner, func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		if req.Name != owner.Name {
			return ctrl.Result{}, nil
		}
		desired := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "example.com/v1",
			"kind":       "Site",
			"metadata":   map[string]any{"namespace": f.ns, "name": "child"},
			"spec":       map[string]any{"secret": "wanted"},
		}}
		return ctrl.Result{}, sites.Apply(ctx, mgr.GetClient(), owner, desired)
	}))
	f.runManager(mgr)

	child := &Site{ObjectMeta: f.objectMeta("child")}
	secretOfChild := func() string {
		f.must(client.IgnoreNotFound(live.Get(t.Context(), client.ObjectKeyFromObject(child), child)))
		return child.Spec.Secret
	}
	f.awaitValue(secretOfChild, "wanted")

	f.patch(child, `{"spec":{"secret":"edited"}}`)
	f.awaitValue(secretOfChild, "wanted")
}

// TrackReads also works in a sharded manager. That reconciles the Sites of all namespaces, so this
// test is not parallel.
func TestShards(t *testing.T) {
	fixtures := []*fixture{newFixture(t), newFixture(t), newFixture(t)}
	options := withTestDefaults(withLiveSecrets())
	options.LeaderElectionID, options.LeaderElectionNamespace = "sites", fixtures[0].ns
	mgr, err := shards.NewManager(cfg, options, shards.Options{Count: 2, Setup: setUpSiteController})
	fixtures[0].must(err)
	fixtures[0].runManager(mgr)

	for _, f := range fixtures {
		f.awaitConfig(siteConfig{})
		f.checkSecretChangesArrive()
	}
}

// trackReads adds a controller for the kind of obj whose only other watches come from TrackReads.
func trackReads(mgr ctrl.Manager, obj client.Object, r reconcile.Func) error {
	return ctrl.NewControllerManagedBy(mgr).For(obj).TrackReads().Complete(r)
}
