// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover how Apply creates, updates and prunes children that have no rules. Apply fills
// each child with what the server has stored, so the tests inspect the objects that they passed in.

// Apply takes over the fields that the operator once set with Create or Update, and so removes
// those that it no longer sets. Other writers' fields and the server's defaults stay.
//
// Because caches may strip managedFields, the set's label is what marks the takeover as done.
// Finalizers and owner references are excluded: another controller may have set them under the same
// field manager name, and losing one would skip a cleanup.
func TestEarlierFieldsAreDropped(t *testing.T) {
	for name, options := range cacheConfigurations {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			oldPage := f.configMap("page", "text")
			oldPage.Data["created"] = "x"
			oldService, oldDeployment := serviceFor(f.site), deploymentFor(f.site)
			f.createAsEarlierRelease(oldPage)
			f.createAsEarlierRelease(oldService)
			f.createAsEarlierRelease(oldDeployment)
			oldPage.Data["updated"] = "x"
			f.must(liveClient.Update(t.Context(), oldPage, client.FieldOwner(operatorFieldOwner)))
			f.patch(oldPage, `{"data":{"theirs":"stays"}}`)
			c := f.cachedClient(options())

			page := f.configMap("page", "text")
			service, deployment := serviceFor(f.site), deploymentFor(f.site)
			f.must(siteChildren.Apply(t.Context(), c, f.site, page, service, deployment))

			expect.Equal(t, "data", page.Data, map[string]string{"index.html": "text", "theirs": "stays"})
			expect.Equal(t, "Service spec", service.Spec, oldService.Spec)
			expect.Equal(t, "Deployment spec", deployment.Spec, oldDeployment.Spec)
			expect.Equal(t, "Deployment generation", deployment.Generation, 1)
		})
	}
}

// Finalizers and owner references are not taken over. Another controller in the same program may
// have set them, because it has the same field manager by default.
func TestEarlierFinalizersAndOwnersStay(t *testing.T) {
	f := newFixture(t)
	secondOwner := f.configMap("other", "text")
	f.create(secondOwner)
	old := f.configMap("page", "text")
	f.must(controllerutil.SetOwnerReference(secondOwner, old, scheme))
	old.Finalizers = []string{"example.com/clean-up"}
	old.Data["created"] = "x"
	f.createAsEarlierRelease(old)

	for _, text := range []string{"first", "second"} {
		page := f.configMap("page", text)
		f.must(siteChildren.Apply(t.Context(), liveClient, f.site, page))

		expect.Equal(t, text+" apply: data", page.Data, map[string]string{"index.html": text})
		expect.Equal(t, text+" apply: finalizers", page.Finalizers, old.Finalizers)
		expect.Equal(t, text+" apply: owners", page.OwnerReferences, old.OwnerReferences)
	}
}

// A terminating child makes the owner wait, but does not hold up other children or the pruning.
func TestDesiredChildIsBeingDeleted(t *testing.T) {
	f := newFixture(t)
	old := f.configMap("page", "old")
	f.must(siteChildren.Apply(t.Context(), liveClient, f.site, old, f.configMap("unwanted", "text")))
	f.addFinalizer(old, "example.com/slow")
	f.delete(old)
	applyNewSpec := func(ctx context.Context, site *Site) error {
		return siteChildren.Apply(ctx, liveClient, site, f.configMap("page", "new"), f.configMap("second", "text"))
	}

	f.must(f.runStatus(applyNewSpec))
	f.wantConditions(reconciling("ChildDeleting"))
	f.wantConfigMaps("page=new", "second=text")

	// Once the old child is gone, it is created again.
	f.removeFinalizers(old)
	f.must(f.runStatus(applyNewSpec))
	expect.Equal(t, "Ready", f.readyCondition().Status, metav1.ConditionTrue)
	f.wantConfigMaps("page=new", "second=text")
}

// A change of an immutable field stalls the owner and prunes nothing. The error's advice works.
func TestImmutableField(t *testing.T) {
	f := newFixture(t)
	old := deploymentFor(f.site)
	f.must(siteChildren.Apply(t.Context(), liveClient, f.site, old, f.configMap("page", "text")))
	applyNewSelector := func(ctx context.Context, site *Site) error {
		changed := deploymentFor(site)
		changed.Spec.Selector.MatchLabels["new"] = "label" // the pod template shares this map
		return siteChildren.Apply(ctx, liveClient, site, changed)
	}

	err := f.runStatus(applyNewSelector)

	f.wantError(err, "delete the child to have it created again")
	f.wantConditions(stalled("Refused"))
	f.wantUnchanged(old)
	f.wantConfigMaps("page=text")

	// Follow the advice.
	f.delete(old)
	f.must(f.runStatus(applyNewSelector))
	f.wantNoConfigMaps()
}

// Custom resources are updated, protected and pruned like built-in kinds.
func TestCustomResourcesAsChildren(t *testing.T) {
	tests := map[string]struct {
		list     client.ObjectList
		newChild func(metav1.ObjectMeta, map[string]string) client.Object
	}{
		"typed":        {list: &SiteList{}, newChild: typedSite},
		"unstructured": {list: unstructuredList("example.com/v1", "SiteList"), newChild: unstructuredSite},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c := f.cachedClient(ctrl.Options{})
			uninstalledKind := unstructuredList("absent.example.com/v1", "ThingList")
			set := childSet(test.list, uninstalledKind)
			created := test.newChild(f.named("b"), map[string]string{"x": "1", "y": "2"})
			f.must(set.Apply(t.Context(), c, f.site, created))

			// An update changes one page, and drops the other.
			updated := test.newChild(f.named("b"), map[string]string{"x": "3"})
			f.must(set.Apply(t.Context(), c, f.site, updated))
			stored := &Site{ObjectMeta: f.named("b")}
			f.reload(stored)
			expect.Equal(t, "spec", stored.Spec, SiteSpec{Pages: map[string]string{"x": "3"}})
			expect.Equal(t, "resourceVersion", updated.GetResourceVersion(), stored.ResourceVersion)

			// Someone else's object is not overwritten, even if the cache hides it.
			foreign := &Site{ObjectMeta: f.named("c")}
			f.create(foreign)
			filteredClient := f.cachedClient(f.withLabelSelector(&Site{}, "shown"))
			err := set.Apply(t.Context(), filteredClient, f.site, test.newChild(f.named("c"), nil))
			f.wantError(err, "not controlled by Site a")

			// Pruning deletes only the child.
			f.must(set.Apply(t.Context(), c, f.site))
			f.wantGone(stored)
			f.wantUnchanged(foreign)
		})
	}
}

func typedSite(metadata metav1.ObjectMeta, pages map[string]string) client.Object {
	return &Site{ObjectMeta: metadata, Spec: SiteSpec{Pages: pages}}
}

// unstructuredSite has what hand-built objects often have: a null, a status, and Go types that
// decoded JSON never contains.
func unstructuredSite(metadata metav1.ObjectMeta, pages map[string]string) client.Object {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.com/v1",
		"kind":       "Site",
		"metadata":   map[string]any{"namespace": metadata.Namespace, "name": metadata.Name},
		"spec":       map[string]any{"pages": pages, "image": nil},
		"status":     map[string]any{"available": 3},
	}}
}

// A cluster-scoped owner can have both cluster-scoped and namespaced children.
func TestClusterScopedOwner(t *testing.T) {
	f := newFixture(t)
	owner := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: f.ns + "-owner"}}
	f.create(owner)
	c := f.cachedClient(ctrl.Options{})
	set := childSet(&corev1.ConfigMapList{}, &rbacv1.ClusterRoleList{})
	newClusterRole := func() client.Object {
		return &rbacv1.ClusterRole{ObjectMeta: f.named(f.ns)} // Apply must ignore the namespace
	}

	// The first call creates the children, and the second finds them.
	for range 2 {
		role := newClusterRole()
		f.must(set.Apply(t.Context(), c, owner, role, f.configMap("page", "text")))
		f.wantUnchanged(role)
		f.wantConfigMaps("page=text")
	}

	// A namespaced child needs a namespace, and one that the cache covers.
	withoutNamespace := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "page"}}
	f.wantError(set.Apply(t.Context(), c, owner, withoutNamespace), "has no namespace")
	uncached := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: f.ns}}
	f.wantError(set.Apply(t.Context(), c, owner, uncached), "unknown namespace for the cache")
	f.wantGone(uncached)

	// Children of both scopes are pruned.
	f.must(set.Apply(t.Context(), c, owner))
	f.wantGone(newClusterRole())
	f.wantNoConfigMaps()

	// A namespaced owner may use the same set, but not for a cluster-scoped child.
	err := set.Apply(t.Context(), c, f.site, newClusterRole())
	f.wantError(err, "can own only objects in that namespace")
	f.must(set.Apply(t.Context(), c, f.site))
}
