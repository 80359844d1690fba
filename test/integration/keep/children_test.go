// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/reads"
)

func setOf(kinds ...client.ObjectList) keep.Children {
	return keep.Children{FieldOwner: "site-operator", Kinds: kinds}
}

func unstructuredList(apiVersion, kind string) *unstructured.UnstructuredList {
	return &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": apiVersion, "kind": kind}}
}

// createAsEarlierRelease creates a child without keep, but with the same field owner.
func (f *fixture) createAsEarlierRelease(obj client.Object) {
	f.Helper()
	f.must(controllerutil.SetControllerReference(f.site, obj, scheme))
	f.must(live.Create(f.Context(), obj, client.FieldOwner(children.FieldOwner)))
}

func TestOnlyWatchedChildrenAreSkipped(t *testing.T) {
	f := newFixture(t)
	c := f.clientOf(ctrl.Options{Client: client.Options{Cache: &client.CacheOptions{SkipUnchangedWrites: true}}})
	writesOf := func(ctx context.Context) int {
		before, page := len(f.sent()), f.configMap("page", "text")
		f.must(children.Apply(ctx, c, f.site, page))
		f.wantUnchanged(page) // so it was filled
		return len(f.sent()) - before
	}
	f.equal(writesOf(t.Context()), 1)
	f.eventually(func() string { return fmt.Sprint(writesOf(reads.WithWatcher(t.Context(), allKinds{}))) }, "0")
	f.equal(writesOf(t.Context()), 1)
}

func TestEarlierFieldsAreDropped(t *testing.T) {
	for name, options := range managers {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			page, oldService, oldServer := f.configMap("page", "text"), service(f.site), deployment(f.site)
			page.Data["created"] = "x"
			f.createAsEarlierRelease(page)
			f.createAsEarlierRelease(oldService)
			f.createAsEarlierRelease(oldServer)
			page.Data["updated"] = "x"
			f.must(live.Update(t.Context(), page, client.FieldOwner(children.FieldOwner)))
			f.patch(page, `{"data":{"theirs":"stays"}}`)

			page, newService, newServer := f.configMap("page", "text"), service(f.site), deployment(f.site)
			f.must(children.Apply(t.Context(), f.clientOf(options()), f.site, page, newService, newServer))
			f.equal(page.Data, map[string]string{"index.html": "text", "theirs": "stays"})
			f.equal(newService.Spec, oldService.Spec)
			f.equal(newServer.Spec, oldServer.Spec)
			f.equal(newServer.Generation, int64(1))
		})
	}
}

// Another controller of the same program has the same field manager by default.
func TestEarlierFinalizersAndOwnersStay(t *testing.T) {
	f := newFixture(t)
	other, old := f.configMap("other", "text"), f.configMap("page", "text")
	f.must(live.Create(t.Context(), other))
	f.must(controllerutil.SetOwnerReference(other, old, scheme))
	old.Finalizers = []string{"example.com/clean-up"}
	old.Data["created"] = "x"
	f.createAsEarlierRelease(old)

	for _, text := range []string{"first", "second"} {
		page := f.configMap("page", text)
		f.must(children.Apply(t.Context(), live, f.site, page))
		f.equal(page.Data, map[string]string{"index.html": text})
		f.equal(page.Finalizers, old.Finalizers)
		f.equal(page.OwnerReferences, old.OwnerReferences)
	}
}

func TestDesiredChildIsBeingDeleted(t *testing.T) {
	f := newFixture(t)
	old := f.configMap("page", "old")
	f.must(children.Apply(t.Context(), live, f.site, old, f.configMap("unwanted", "text")))
	f.patch(old, `{"metadata":{"finalizers":["example.com/slow"]}}`)
	f.must(live.Delete(t.Context(), old))
	sync := func(ctx context.Context, site *Site) (ctrl.Result, error) {
		return ctrl.Result{}, children.Apply(ctx, live, site, f.configMap("page", "new"), f.configMap("second", "text"))
	}
	_, err := keep.Status(t.Context(), live, f.site, sync)
	f.must(err)
	f.equal(f.conditions(), waiting("ChildDeleting"))
	f.equal(f.pages(), "page=new second=text")

	f.patch(old, `{"metadata":{"finalizers":null}}`)
	_, err = keep.Status(t.Context(), live, f.site, sync)
	f.must(err)
	f.wantReady()
	f.equal(f.pages(), "page=new second=text")
}

// The server refuses its default for rollingUpdate beside the new strategy.
func TestDefaultIsInTheWay(t *testing.T) {
	f := newFixture(t)
	old := deployment(f.site)
	f.must(children.Apply(t.Context(), live, f.site, old))
	changed := deployment(f.site)
	changed.Spec.Strategy.Type = "Recreate"
	f.must(children.Apply(t.Context(), live, f.site, changed))
	f.equal(changed.Spec.Strategy, appsv1.DeploymentStrategy{Type: "Recreate"})
}

func TestOwnChildIsHidden(t *testing.T) {
	f := newFixture(t)
	c := f.clientOf(f.selecting(&corev1.ConfigMap{}, "shown"))
	f.must(children.Apply(t.Context(), c, f.site, f.configMap("page", "1")))
	f.wantError(children.Apply(t.Context(), c, f.site, f.configMap("page", "2")), "make the child match the cache's selector")

	shown := f.configMap("page", "3")
	shown.Labels = map[string]string{"shown": "yes"}
	f.must(children.Apply(t.Context(), c, f.site, shown))
	f.equal(f.pages(), "page=3")
	f.must(children.Apply(t.Context(), c, f.site))
	f.equal(f.pages(), "")
}

// stale returns a client whose reads still show cm.
func stale(f *fixture, cm *corev1.ConfigMap) client.Client {
	c, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme})
	f.must(err)
	old := cm.DeepCopy()
	return interceptor.NewClient(c, interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
			old.DeepCopyInto(obj.(*corev1.ConfigMap))
			return nil
		},
		List: func(_ context.Context, _ client.WithWatch, list client.ObjectList, _ ...client.ListOption) error {
			list.(*corev1.ConfigMapList).Items = []corev1.ConfigMap{*old}
			return nil
		},
	})
}

func TestCacheIsBehind(t *testing.T) {
	set := setOf(&corev1.ConfigMapList{})
	begin := func(t *testing.T) (*fixture, *corev1.ConfigMap, client.Client) {
		f := newFixture(t)
		page := f.configMap("page", "ours")
		f.must(set.Apply(t.Context(), live, f.site, page))
		return f, page, stale(f, page)
	}
	t.Run("deleted", func(t *testing.T) {
		f, page, c := begin(t)
		f.must(live.Delete(t.Context(), page))
		f.must(set.Apply(t.Context(), c, f.site))
		f.must(set.Apply(t.Context(), c, f.site, f.configMap("page", "again")))
		f.equal(f.pages(), "page=again")
	})
	t.Run("replaced", func(t *testing.T) {
		f, page, c := begin(t)
		f.must(live.Delete(t.Context(), page))
		foreign := f.configMap("page", "theirs")
		f.must(live.Create(t.Context(), foreign))
		f.wantError(set.Apply(t.Context(), c, f.site, f.configMap("page", "ours")), "not controlled by Site a")
		f.wantAPIError(set.Apply(t.Context(), c, f.site), metav1.StatusReasonConflict)
		f.wantUnchanged(foreign)
	})
	t.Run("orphaned", func(t *testing.T) {
		f, page, c := begin(t)
		f.patch(page, `{"metadata":{"ownerReferences":null}}`)
		f.wantAPIError(set.Apply(t.Context(), c, f.site), metav1.StatusReasonConflict)
		f.site.DeletionTimestamp = new(metav1.Now())
		f.wantError(set.Apply(t.Context(), c, f.site, f.configMap("page", "ours")), "not controlled by Site a")
		f.wantUnchanged(page)
	})
}

func TestImmutableField(t *testing.T) {
	f := newFixture(t)
	old := deployment(f.site)
	f.must(children.Apply(t.Context(), live, f.site, old, f.configMap("page", "text")))
	sync := func(ctx context.Context, site *Site) (ctrl.Result, error) {
		changed := deployment(site)
		changed.Labels["new"] = "label" // the selector has the same map
		return ctrl.Result{}, children.Apply(ctx, live, site, changed)
	}
	_, err := keep.Status(t.Context(), live, f.site, sync)
	f.wantError(err, "delete the child to have it created again")
	f.equal(f.conditions(), stalled("Refused"))
	f.wantUnchanged(old)
	f.equal(f.pages(), "page=text")

	f.must(live.Delete(t.Context(), old))
	_, err = keep.Status(t.Context(), live, f.site, sync)
	f.must(err)
	f.equal(f.pages(), "")
}

func TestCustomResourcesAsChildren(t *testing.T) {
	for name, form := range map[string]struct {
		list  client.ObjectList
		child func(f *fixture, name string, pages map[string]string) client.Object
	}{
		"typed": {&SiteList{}, func(f *fixture, name string, pages map[string]string) client.Object {
			return &Site{ObjectMeta: f.named(name), Spec: SiteSpec{Pages: pages}}
		}},
		"unstructured": {unstructuredList("example.com/v1", "SiteList"), func(f *fixture, name string, pages map[string]string) client.Object {
			return &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": "example.com/v1", "kind": "Site", "metadata": map[string]any{"namespace": f.ns, "name": name},
				"spec": map[string]any{"pages": pages, "image": nil}, "status": map[string]any{"available": 3},
			}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c, set := f.clientOf(ctrl.Options{}), setOf(form.list, unstructuredList("absent.example.com/v1", "ThingList"))
			f.must(set.Apply(t.Context(), c, f.site, form.child(f, "b", map[string]string{"x": "1", "y": "2"})))
			child, stored := form.child(f, "b", map[string]string{"x": "3"}), &Site{ObjectMeta: f.named("b")}
			f.must(set.Apply(t.Context(), c, f.site, child))
			f.exists(stored)
			f.equal(stored.Spec, SiteSpec{Pages: map[string]string{"x": "3"}})
			f.equal(child.GetResourceVersion(), stored.ResourceVersion)

			foreign := &Site{ObjectMeta: f.named("c")}
			f.must(live.Create(t.Context(), foreign))
			blind := f.clientOf(f.selecting(&Site{}, "shown"))
			f.wantError(set.Apply(t.Context(), blind, f.site, form.child(f, "c", nil)), "not controlled by Site a")
			f.must(set.Apply(t.Context(), c, f.site))
			f.wantGone(stored)
			f.wantUnchanged(foreign)
		})
	}
}

func TestClusterScopedOwner(t *testing.T) {
	f := newFixture(t)
	owner := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: f.ns + "-owner"}}
	f.must(live.Create(t.Context(), owner))
	c, set := f.clientOf(ctrl.Options{}), setOf(&corev1.ConfigMapList{}, &rbacv1.ClusterRoleList{})
	role := func() client.Object { return &rbacv1.ClusterRole{ObjectMeta: f.named(f.ns)} } // with a needless namespace
	for range 2 {
		applied := role()
		f.must(set.Apply(t.Context(), c, owner, applied, f.configMap("page", "text")))
		f.wantUnchanged(applied)
		f.equal(f.pages(), "page=text")
	}
	f.wantError(set.Apply(t.Context(), c, owner, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "page"}}), "has no namespace")
	uncached := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: f.ns}}
	f.wantError(set.Apply(t.Context(), c, owner, uncached), "unknown namespace for the cache")
	f.wantGone(uncached)
	f.must(set.Apply(t.Context(), c, owner))
	f.wantGone(role())
	f.equal(f.pages(), "")

	f.wantError(set.Apply(t.Context(), c, f.site, role()), "can own only objects in that namespace")
	f.must(set.Apply(t.Context(), c, f.site))
}

func TestStringDataCanBeDropped(t *testing.T) {
	f := newFixture(t)
	var secret *corev1.Secret
	for _, data := range []map[string]string{{"a": "1", "b": "2"}, {"a": "3"}} {
		secret = &corev1.Secret{ObjectMeta: f.named("s"), StringData: data}
		f.must(setOf(&corev1.SecretList{}).Apply(t.Context(), live, f.site, secret))
	}
	f.equal(secret.Data, map[string][]byte{"a": []byte("3")})
}

func TestZeroValuesAreNotOwned(t *testing.T) {
	f := newFixture(t)
	f.must(children.Apply(t.Context(), live, f.site, service(f.site)))
	edited := service(f.site)
	f.patch(edited, `{"spec":{"ports":[{"port":80,"targetPort":8080}]}}`)
	again := service(f.site)
	f.must(children.Apply(t.Context(), live, f.site, again))
	f.equal(again.Spec, edited.Spec)
}
