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
	"github.com/wherry-dev/wherry/manager/shards"
)

func TestReference(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]ctrl.Options{"cached": {}, "live": withLiveSecrets()} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.operate(options, Setup)
			f.wantConfig("", "")
			f.changeReference()
			if gets := f.secretGets.Load(); (gets > 0) != (name == "live") {
				t.Errorf("the operator has sent %d Gets of Secrets", gets)
			}
		})
	}
}

// changeReference creates, changes, replaces and deletes the Secret of the Site.
func (f *fixture) changeReference() {
	secret := f.createSecret("login", "late")
	f.wantConfig("late", "")
	f.patch(secret, `{"stringData":{"user":"changed"}}`)
	f.wantConfig("changed", "")
	other := f.createSecret("other", "other")
	f.patch(f.site, `{"spec":{"secret":"other"}}`)
	f.wantConfig("other", "")
	f.must(live.Delete(f.Context(), other))
	f.wantConfig("", "")
}

func TestListBySelector(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.operate(ctrl.Options{}, Setup)
	f.wantConfig("", "")
	page := &corev1.ConfigMap{ObjectMeta: f.named("home")}
	f.must(live.Create(t.Context(), page))
	for _, step := range []struct{ site, want string }{{"a", "/home"}, {"b", ""}, {"a", "/home"}} {
		f.patch(page, fmt.Sprintf(`{"metadata":{"labels":{"site":%q}}}`, step.site))
		f.wantConfig("", step.want)
	}
	f.must(live.Delete(t.Context(), page))
	f.wantConfig("", "")
}

func TestListByIndex(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	var seen atomic.Value
	f.operate(ctrl.Options{}, func(mgr ctrl.Manager) error {
		f.must(mgr.GetFieldIndexer().IndexField(t.Context(), &corev1.ConfigMap{}, "site", func(obj client.Object) []string {
			return []string{obj.(*corev1.ConfigMap).Data["site"]}
		}))
		return ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			var pages corev1.ConfigMapList
			err := mgr.GetClient().List(ctx, &pages, client.InNamespace(req.Namespace), client.MatchingFields{"site": req.Name})
			seen.Store(names(pages.Items))
			return ctrl.Result{}, err
		}))
	})
	page := &corev1.ConfigMap{ObjectMeta: f.named("home")}
	f.must(live.Create(t.Context(), page))
	for _, step := range []struct{ site, want string }{{"b", ""}, {"a", "/home"}, {"b", ""}} {
		f.patch(page, fmt.Sprintf(`{"data":{"site":%q}}`, step.site))
		f.eventually(func() string { return fmt.Sprint(seen.Load()) }, step.want)
	}
}

func TestChildIsRepaired(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.createSecret("login", "me")
	f.operate(ctrl.Options{}, Setup)
	f.wantConfig("me", "")
	f.patch(f.child(), `{"data":{"user":"somebody"}}`)
	f.wantConfig("me", "")
	f.must(live.Delete(t.Context(), f.child()))
	f.wantConfig("me", "")
}

func TestRestartSendsNoWrite(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.createSecret("login", "me")
	stop := f.operate(withLiveSecrets(), Setup)
	f.wantConfig("me", "")
	stop()
	f.writes.Store(0)
	var done atomic.Bool
	f.operate(withLiveSecrets(), func(mgr ctrl.Manager) error {
		return ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			result, err := (&Reconciler{mgr.GetClient()}).Reconcile(ctx, req)
			done.Store(err == nil)
			return result, err
		}))
	})
	f.eventually(func() string { return fmt.Sprint(done.Load()) }, "true")
	if n := f.writes.Load(); n > 0 {
		t.Errorf("the restarted operator has sent %d writes", n)
	}
}

// The child is read from the server, because it is unstructured.
func TestClusterScopedOwnerOfCustomResource(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	owner := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: f.ns}}
	f.must(live.Create(t.Context(), owner))
	list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "SiteList"}}
	sites := keep.Children{FieldOwner: "role-operator", Kinds: []client.ObjectList{list}}
	mgr, err := ctrl.NewManager(cfg, complete(ctrl.Options{}))
	f.must(err)
	f.must(ctrl.NewControllerManagedBy(mgr).For(owner).TrackReads().Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		if req.Name != owner.Name {
			return ctrl.Result{}, nil
		}
		return ctrl.Result{}, sites.Apply(ctx, mgr.GetClient(), owner, &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "example.com/v1", "kind": "Site",
			"metadata": map[string]any{"namespace": f.ns, "name": "child"}, "spec": map[string]any{"secret": "wanted"},
		}})
	})))
	f.start(mgr)
	child := &Site{ObjectMeta: f.named("child")}
	secretOfChild := func() string {
		f.must(client.IgnoreNotFound(live.Get(t.Context(), client.ObjectKeyFromObject(child), child)))
		return child.Spec.Secret
	}
	f.eventually(secretOfChild, "wanted")
	f.patch(child, `{"spec":{"secret":"edited"}}`)
	f.eventually(secretOfChild, "wanted")
}

// Its manager reconciles the Sites of all namespaces, so it is not parallel.
func TestShards(t *testing.T) {
	all := []*fixture{newFixture(t), newFixture(t), newFixture(t)}
	options := complete(withLiveSecrets())
	options.LeaderElectionID, options.LeaderElectionNamespace = "sites", all[0].ns
	mgr, err := shards.NewManager(cfg, options, shards.Options{Count: 2, Setup: Setup})
	all[0].must(err)
	all[0].start(mgr)
	for _, f := range all {
		f.wantConfig("", "")
		f.changeReference()
	}
}
