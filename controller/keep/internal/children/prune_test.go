// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// To prune is to delete the children that a call leaves out. In these tests, the owner is the Site
// default/blog. The fixture names requests by verb, kind and name; a "live" read bypasses the
// cache.

// runWithApplyAndDelete runs test once for each way to delete all children: Apply without
// children, and Delete.
func runWithApplyAndDelete(t *testing.T, name string, test func(t *testing.T, f *keeptest.Fixture, pruneAll func() error)) {
	t.Run(name+"/Apply", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		test(t, f, func() error { return f.ApplyChildren() })
	})
	t.Run(name+"/Delete", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		test(t, f, func() error { return f.DeleteChildren() })
	})
}

// The labels of a child are not enough for a deletion: the Site must still control the object.
func TestPruningDeletesOnlyChildren(t *testing.T) {
	runWithApplyAndDelete(t, "same labels", func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
		first := keeptest.ConfigMap("first")
		f.MustApply(first, keeptest.ConfigMap("second"), keeptest.ConfigMap("released"), keeptest.ConfigMap("taken"), keeptest.TeamPVC())
		copied := keeptest.ConfigMap("copy")
		copied.Labels = first.Labels
		f.CreateAsUser(copied)
		f.PatchAsUser(keeptest.ConfigMap("released"), keeptest.RemoveOwners)
		f.PatchAsUser(keeptest.ConfigMap("taken"), keeptest.SetOtherController)

		keeptest.Must(t, pruneAll())

		f.WantConfigMaps("copy", "released", "taken")
		f.WantGone(keeptest.TeamPVC())
		expect.Equal(t, "policies of the deletions", f.DeletionPolicies,
			[]metav1.DeletionPropagation{"Background", "Background", "Background"})
	})
	runWithApplyAndDelete(t, "being orphaned", func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
		f.MustApply(keeptest.ConfigMap("home"))
		f.Site.DeletionTimestamp = new(metav1.Now())
		f.Site.Finalizers = append(f.Site.Finalizers, metav1.FinalizerOrphanDependents)

		err := pruneAll()

		keeptest.WantReason(t, err, "Deleting")
		f.WantConfigMaps("home")
	})
}

// An object can stop being a child between the list and its deletion. Preconditions protect it.
func TestPruningBesideAnotherWriter(t *testing.T) {
	for name, change := range map[string]func(*keeptest.Fixture){
		"owner reference removed": func(f *keeptest.Fixture) { f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.RemoveOwners) },
		"recreated by a user": func(f *keeptest.Fixture) {
			f.DeleteAsUser(keeptest.ConfigMap("home"))
			f.CreateAsUser(keeptest.ConfigMap("home"))
		},
	} {
		runWithApplyAndDelete(t, name, func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
			f.MustApply(keeptest.ConfigMap("home"))
			f.BeforeNext("delete ConfigMap home", func() { change(f) })

			keeptest.WantError(t, pruneAll(), "precondition")
			keeptest.Must(t, pruneAll()) // the retry sees the change

			f.WantConfigMaps("home")
		})
	}
	runWithApplyAndDelete(t, "deleted by a user", func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
		f.MustApply(keeptest.ConfigMap("first"), keeptest.ConfigMap("second"))
		f.BeforeNext("delete ConfigMap first", func() { f.DeleteAsUser(keeptest.ConfigMap("first")) })

		keeptest.Must(t, pruneAll())

		keeptest.WantNoConfigMaps(t, f.Client)
	})
}

func TestOnlyKeepGoingPrunesAfterAFailure(t *testing.T) {
	for failingRequest, leftWithKeepGoing := range map[string][]string{
		"apply ConfigMap home": {"home"},
		"list ConfigMap":       {"a", "b", "home"},
		"delete ConfigMap a":   {"a", "home"},
	} {
		t.Run(failingRequest, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.MustApply(keeptest.ConfigMap("a"), keeptest.ConfigMap("b"), keeptest.ConfigMap("home"), keeptest.TeamPVC())
			f.FailRequest(failingRequest, keeptest.ErrUnavailable)

			keeptest.WantUnavailable(t, f.ApplyChildren(keeptest.ConfigMap("home")))
			f.WantConfigMaps("a", "b", "home")
			f.WantExists(keeptest.TeamPVC())

			f.Set.KeepGoing = true
			keeptest.WantUnavailable(t, f.ApplyChildren(keeptest.ConfigMap("home")))
			f.WantConfigMaps(leftWithKeepGoing...)
			f.WantGone(keeptest.TeamPVC())
		})
	}
}

// A kind that is not installed has no children. Nor does the search for retained objects in a
// Namespace insist on a kind that the operator may not list there.
func TestKindsThatCannotHaveChildrenDoNotStopPruning(t *testing.T) {
	runWithApplyAndDelete(t, "missing or forbidden", func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
		f.MustApply(keeptest.TeamNamespace(), keeptest.DbStatefulSet("1Gi"))
		forbiddenErr := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role in this namespace"))
		f.FailRequest("list ConfigMap", &meta.NoKindMatchError{})
		f.FailRequest("list Service", apierrors.NewNotFound(schema.GroupResource{}, ""))
		f.FailRequest("live list Job", forbiddenErr)

		keeptest.Must(t, pruneAll())

		f.WantGone(keeptest.TeamNamespace())
		f.WantGone(keeptest.DbStatefulSet("1Gi"))
	})
}

func TestDeleteWaitsForTheLastChild(t *testing.T) {
	f := keeptest.NewFixture(t)
	f.MustApply(keeptest.ConfigMap("a"), keeptest.ConfigMap("b"))
	f.PatchAsUser(keeptest.ConfigMap("b"), keeptest.SetOtherFinalizer)

	keeptest.WantReason(t, f.DeleteChildren(), "ChildDeleting") // sends the deletion
	keeptest.WantReason(t, f.DeleteChildren(), "ChildDeleting") // finds the child terminating

	f.PatchAsUser(keeptest.ConfigMap("b"), keeptest.RemoveFinalizers)
	keeptest.Must(t, f.DeleteChildren())
}

// The only trace of kubectl delete --cascade=orphan is a child that has lost its owner reference.
// Delete then keeps the Namespaces and PVCs elsewhere too, even if its first search for it fails.
func TestOrphaningKeepsDataInOtherNamespaces(t *testing.T) {
	for _, failingRequest := range []string{"list PersistentVolumeClaim", "live list ConfigMap"} {
		t.Run(failingRequest, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			namespace, pvc := keeptest.TeamNamespace(), keeptest.TeamPVC()
			settings := keeptest.ConfigMap("settings")
			settings.Namespace = "team"
			f.MustApply(keeptest.ConfigMap("home"), namespace, pvc, settings)
			f.StartDeletingSite()
			f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.RemoveOwners)

			f.FailRequest(failingRequest, keeptest.ErrUnavailable)
			keeptest.WantUnavailable(t, f.DeleteChildren())
			f.StopFailing()
			keeptest.Must(t, f.DeleteChildren())

			f.WantUnchanged(namespace)
			f.WantUnchanged(pvc)
			f.WantConfigMaps("home") // a ConfigMap elsewhere does not count as data
		})
	}
	t.Run("an ordinary deletion", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.ConfigMap("home"), keeptest.TeamPVC())
		f.StartDeletingSite()

		keeptest.Must(t, f.DeleteChildren())

		f.WantGone(keeptest.TeamPVC())
	})
}

func TestOnlyAnywherePrunesInOtherNamespaces(t *testing.T) {
	runWithApplyAndDelete(t, "switched off", func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
		f.MustApply(keeptest.TeamPVC())
		f.Set.Anywhere = false

		keeptest.Must(t, pruneAll())

		f.WantExists(keeptest.TeamPVC())
	})
}

func TestChildThatNothingWouldDeleteIsReported(t *testing.T) {
	t.Run("in another namespace, while the owner has no finalizer", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.Site.Finalizers = nil

		keeptest.WantError(t, f.ApplyChildren(keeptest.TeamPVC()), "call keep.Finalizer first")
		f.WantGone(keeptest.TeamPVC())

		// A retained child is meant to stay, so it needs no finalizer.
		f.MustApply(keeptest.Retained(keeptest.TeamPVC()))
	})
	t.Run("hidden by the cache", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.FreezeEmptyCache()
		f.MustApply(keeptest.ConfigMap("home"))

		err := f.ApplyChildren(keeptest.ConfigMap("home"))

		keeptest.WantError(t, err, "the cache does not show it")
	})
}
