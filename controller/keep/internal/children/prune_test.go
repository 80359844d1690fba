// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// To prune is to delete the children that a call leaves out. In these tests, the owner is the Site
// default/blog. The fixture names requests by verb, kind and name; a "live" read bypasses the
// cache.

// runWithApplyAndDelete runs test once for each way to delete all children: Apply without
// children, and Delete.
func runWithApplyAndDelete(t *testing.T, name string, test func(t *testing.T, f *fixture, pruneAll func() error)) {
	t.Run(name+"/Apply", func(t *testing.T) {
		f := newFixture(t)
		test(t, f, func() error { return f.apply() })
	})
	t.Run(name+"/Delete", func(t *testing.T) {
		f := newFixture(t)
		test(t, f, func() error { return f.deleteChildren() })
	})
}

// The labels of a child are not enough for a deletion: the Site must still control the object.
func TestPruningDeletesOnlyChildren(t *testing.T) {
	runWithApplyAndDelete(t, "same labels", func(t *testing.T, f *fixture, pruneAll func() error) {
		first := configMap("first")
		f.mustApply(first, configMap("second"), configMap("released"), configMap("taken"), teamPVC())
		copied := configMap("copy")
		copied.Labels = first.Labels
		f.createAsUser(copied)
		f.patchAsUser(configMap("released"), removeOwners)
		f.patchAsUser(configMap("taken"), setOtherController)

		must(t, pruneAll())

		f.wantConfigMaps("copy", "released", "taken")
		f.wantGone(teamPVC())
		expect.Equal(t, "policies of the deletions", f.deletionPolicies,
			[]metav1.DeletionPropagation{"Background", "Background", "Background"})
	})
	runWithApplyAndDelete(t, "being orphaned", func(t *testing.T, f *fixture, pruneAll func() error) {
		f.mustApply(configMap("home"))
		f.site.DeletionTimestamp = new(metav1.Now())
		f.site.Finalizers = append(f.site.Finalizers, metav1.FinalizerOrphanDependents)

		err := pruneAll()

		wantReason(t, err, "Deleting")
		f.wantConfigMaps("home")
	})
}

// An object can stop being a child between the list and its deletion. Preconditions protect it.
func TestPruningBesideAnotherWriter(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"owner reference removed": func(f *fixture) { f.patchAsUser(configMap("home"), removeOwners) },
		"recreated by a user": func(f *fixture) {
			f.deleteAsUser(configMap("home"))
			f.createAsUser(configMap("home"))
		},
	} {
		runWithApplyAndDelete(t, name, func(t *testing.T, f *fixture, pruneAll func() error) {
			f.mustApply(configMap("home"))
			f.beforeNext("delete ConfigMap home", func() { change(f) })

			wantError(t, pruneAll(), "precondition")
			must(t, pruneAll()) // the retry sees the change

			f.wantConfigMaps("home")
		})
	}
	runWithApplyAndDelete(t, "deleted by a user", func(t *testing.T, f *fixture, pruneAll func() error) {
		f.mustApply(configMap("first"), configMap("second"))
		f.beforeNext("delete ConfigMap first", func() { f.deleteAsUser(configMap("first")) })

		must(t, pruneAll())

		wantNoConfigMaps(t, f.Client)
	})
}

func TestOnlyKeepGoingPrunesAfterAFailure(t *testing.T) {
	for failingRequest, leftWithKeepGoing := range map[string][]string{
		"apply ConfigMap home": {"home"},
		"list ConfigMap":       {"a", "b", "home"},
		"delete ConfigMap a":   {"a", "home"},
	} {
		t.Run(failingRequest, func(t *testing.T) {
			f := newFixture(t)
			f.mustApply(configMap("a"), configMap("b"), configMap("home"), teamPVC())
			f.failRequest(failingRequest, errUnavailable)

			wantUnavailable(t, f.apply(configMap("home")))
			f.wantConfigMaps("a", "b", "home")
			f.wantExists(teamPVC())

			f.set.KeepGoing = true
			wantUnavailable(t, f.apply(configMap("home")))
			f.wantConfigMaps(leftWithKeepGoing...)
			f.wantGone(teamPVC())
		})
	}
}

// A kind that is not installed has no children. Nor does the search for retained objects in a
// Namespace insist on a kind that the operator may not list there.
func TestKindsThatCannotHaveChildrenDoNotStopPruning(t *testing.T) {
	runWithApplyAndDelete(t, "missing or forbidden", func(t *testing.T, f *fixture, pruneAll func() error) {
		f.mustApply(teamNamespace(), dbStatefulSet("1Gi"))
		forbiddenErr := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role in this namespace"))
		f.failRequest("list ConfigMap", &meta.NoKindMatchError{})
		f.failRequest("list Service", apierrors.NewNotFound(schema.GroupResource{}, ""))
		f.failRequest("live list Job", forbiddenErr)

		must(t, pruneAll())

		f.wantGone(teamNamespace())
		f.wantGone(dbStatefulSet("1Gi"))
	})
}

func TestDeleteWaitsForTheLastChild(t *testing.T) {
	f := newFixture(t)
	f.mustApply(configMap("a"), configMap("b"))
	f.patchAsUser(configMap("b"), setOtherFinalizer)

	wantReason(t, f.deleteChildren(), "ChildDeleting") // sends the deletion
	wantReason(t, f.deleteChildren(), "ChildDeleting") // finds the child terminating

	f.patchAsUser(configMap("b"), removeFinalizers)
	must(t, f.deleteChildren())
}

// The only trace of kubectl delete --cascade=orphan is a child that has lost its owner reference.
// Delete then keeps the Namespaces and PVCs elsewhere too, even if its first search for it fails.
func TestOrphaningKeepsDataInOtherNamespaces(t *testing.T) {
	for _, failingRequest := range []string{"list PersistentVolumeClaim", "live list ConfigMap"} {
		t.Run(failingRequest, func(t *testing.T) {
			f := newFixture(t)
			namespace, pvc := teamNamespace(), teamPVC()
			settings := configMap("settings")
			settings.Namespace = "team"
			f.mustApply(configMap("home"), namespace, pvc, settings)
			f.startDeletingSite()
			f.patchAsUser(configMap("home"), removeOwners)

			f.failRequest(failingRequest, errUnavailable)
			wantUnavailable(t, f.deleteChildren())
			f.stopFailing()
			must(t, f.deleteChildren())

			f.wantUnchanged(namespace)
			f.wantUnchanged(pvc)
			f.wantConfigMaps("home") // a ConfigMap elsewhere does not count as data
		})
	}
	t.Run("an ordinary deletion", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(configMap("home"), teamPVC())
		f.startDeletingSite()

		must(t, f.deleteChildren())

		f.wantGone(teamPVC())
	})
}

func TestOnlyAnywherePrunesInOtherNamespaces(t *testing.T) {
	runWithApplyAndDelete(t, "switched off", func(t *testing.T, f *fixture, pruneAll func() error) {
		f.mustApply(teamPVC())
		f.set.Anywhere = false

		must(t, pruneAll())

		f.wantExists(teamPVC())
	})
}

func TestChildThatNothingWouldDeleteIsReported(t *testing.T) {
	t.Run("in another namespace, while the owner has no finalizer", func(t *testing.T) {
		f := newFixture(t)
		f.site.Finalizers = nil

		wantError(t, f.apply(teamPVC()), "call keep.Finalizer first")
		f.wantGone(teamPVC())

		// A retained child is meant to stay, so it needs no finalizer.
		f.mustApply(retained(teamPVC()))
	})
	t.Run("hidden by the cache", func(t *testing.T) {
		f := newFixture(t)
		f.freezeEmptyCache()
		f.mustApply(configMap("home"))

		err := f.apply(configMap("home"))

		wantError(t, err, "the cache does not show it")
	})
}
