// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These tests check "Two deletions wait for each other" in docs/troubleshooting.md.
//
// They call package keep as a reconciler
// would, one reconcile at a time.

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// childrenOfKinds returns a set of children with its own field owner.
func childrenOfKinds(fieldOwner string, kinds ...client.ObjectList) keep.Children {
	return keep.Children{FieldOwner: fieldOwner, Kinds: kinds}
}

// FinalizerUsing keeps a used object, but not its children, from being deleted with the namespace.
// A clean-up that needs those children fails forever, unless it notices the deletion.
//
// Two Sites play a database cluster and a user who has an account on the cluster's server.
func TestDeletionOrderUsedObjectLosesItsChildren(t *testing.T) {
	f := newSiteFixture(t)
	ctx, cluster := t.Context(), f.site
	server := deployment(cluster.Namespace, "server", 1)
	children := childrenOfKinds("cluster", &appsv1.DeploymentList{})
	harness.Must(t, children.Apply(ctx, f.live, cluster, server))
	user := &v1alpha1.Site{ObjectMeta: f.objectMeta("user")}
	harness.Must(t, f.live.Create(ctx, user))

	reconcileUser := func(cleanUp func() error) error {
		f.reload(user)
		_, err := keep.FinalizerUsing(ctx, f.live, user, "example.com/account", cluster, cleanUp)
		return err
	}
	dropAccount := func() error { // fails without the server
		return f.live.Get(ctx, client.ObjectKeyFromObject(server), server)
	}
	harness.Must(t, reconcileUser(dropAccount))

	f.delete(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: cluster.Namespace}})
	f.awaitGone(server)
	for _, name := range []string{user.Name, cluster.Name} {
		f.awaitTerminating(&v1alpha1.Site{ObjectMeta: f.objectMeta(name)})
	}

	// The clean-up fails without the server, so both objects hold up the namespace.
	if err := reconcileUser(dropAccount); !apierrors.IsNotFound(err) {
		t.Fatalf("clean-up without the server: got error %v, want NotFound", err)
	}
	f.require(f.exists(user), "the user still exists")
	f.require(f.exists(cluster), "the cluster still exists")

	// A clean-up that checks for the cluster's deletion lets both go.
	cleanUp := func() error {
		if cluster.DeletionTimestamp != nil {
			return nil // the account goes with the Cluster
		}
		return dropAccount()
	}
	harness.Must(t, reconcileUser(cleanUp))
	f.awaitGone(user)
	f.awaitGone(cluster)
}

// If a child uses its own owner, they wait for each other: the owner for its finalizer to be
// removed, and the child for the garbage collector. Deleting the child by hand resolves that.
//
// The objects are ConfigMaps, because the garbage collector needs some time to discover a new CRD.
func TestDeletionOrderUsingTheOwnerWaits(t *testing.T) {
	f := newSiteFixture(t)
	children := childrenOfKinds("owner", &corev1.ConfigMapList{})
	createOwnerAndChild := func(name string) (owner, child *corev1.ConfigMap) {
		owner = &corev1.ConfigMap{ObjectMeta: f.objectMeta(name)}
		child = &corev1.ConfigMap{ObjectMeta: f.objectMeta(name + "-child")}
		create(t, owner)
		harness.Must(t, children.Apply(t.Context(), f.live, owner, child))
		return owner, child
	}
	owner, child := createOwnerAndChild("used")

	cleanUp := func() error { return nil }
	reconcileChild := func() (cleanedUp bool) {
		f.reload(child)
		done, err := keep.FinalizerUsing(t.Context(), f.live, child, "example.com/account", owner, cleanUp)
		harness.Must(t, err)
		return done
	}
	expect.Equal(t, "cleaned up before any deletion", reconcileChild(), false)

	f.delete(owner)

	// Once the garbage collector has handled a later deletion, it has seen the first one.
	laterOwner, laterChild := createOwnerAndChild("later")
	f.delete(laterOwner)
	f.awaitGone(laterChild)
	expect.Equal(t, "cleaned up after the owner's deletion", reconcileChild(), false)
	f.require(f.exists(owner), "the owner waits for its child")

	f.delete(child)
	expect.Equal(t, "cleaned up after the child's deletion", reconcileChild(), true)
	f.awaitGone(owner)
}

// newBundle returns the Deployment of a controller, and a resource with a finalizer that only this
// controller would remove.
func newBundle(f *siteFixture) (*appsv1.Deployment, *corev1.ConfigMap) {
	resource := &corev1.ConfigMap{ObjectMeta: f.objectMeta("resource")}
	resource.Finalizers = []string{"example.com/bundled"}
	return deployment(f.site.Namespace, "controller", 1), resource
}

// Children.Delete deletes all stages at once, so a controller can be gone before its resources.
func TestDeletionOrderIgnoresStages(t *testing.T) {
	f := newSiteFixture(t)
	children := childrenOfKinds("bundle", &corev1.ConfigMapList{}, &appsv1.DeploymentList{})
	eventually(t, "both stages are ready", func() error {
		controller, resource := newBundle(f)
		firstStage, secondStage := []client.Object{controller}, []client.Object{resource}
		return children.ApplyStages(t.Context(), f.live, f.site, firstStage, secondStage)
	})

	// Delete is retried, because it can conflict with a write of the Deployment's status.
	harness.Within(t, harness.Timeout, "Delete waits for a child", func() bool {
		_, reason, _ := keep.StateOf(children.Delete(t.Context(), f.live, f.site))
		return reason == "ChildDeleting"
	})

	controller, resource := newBundle(f)
	f.requireAbsent(controller)
	f.require(f.exists(resource), "the resource has outlived its controller")
}

// With two sets of children, a clean-up can keep a controller until its resources are gone.
func TestDeletionOrderOfTwoSets(t *testing.T) {
	f := newSiteFixture(t)
	ctx, c, owner := t.Context(), f.live, f.site
	controllers := childrenOfKinds("bundle-controllers", &appsv1.DeploymentList{})
	resources := childrenOfKinds("bundle-resources", &corev1.ConfigMapList{})
	controller, resource := newBundle(f)
	harness.Must(t, controllers.Apply(ctx, c, owner, controller))
	harness.Must(t, resources.Apply(ctx, c, owner, resource))

	cleanUp := func() error {
		if err := resources.Delete(ctx, c, owner); err != nil {
			return err // keep.Waiting, until they are gone
		}
		return controllers.Delete(ctx, c, owner)
	}
	reconcileOwner := func() error {
		f.reload(owner)
		_, err := keep.Finalizer(ctx, c, owner, "example.com/bundle", cleanUp)
		return err
	}

	harness.Must(t, reconcileOwner())

	f.delete(owner)
	_, reason, _ := keep.StateOf(reconcileOwner())
	expect.Equal(t, "reason while the resource has its finalizer", reason, "ChildDeleting")
	f.require(f.exists(controller), "the controller still exists")
	f.require(f.exists(resource), "the resource still exists")

	// Remove the finalizer, as the controller would.
	patch(t, resource, func() { resource.Finalizers = nil })
	eventually(t, "the clean-up ends", reconcileOwner)
	f.requireAbsent(controller)
	f.requireAbsent(owner)
}
