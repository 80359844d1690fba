// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Deleting a Namespace deletes its content, and deleting a CRD its custom resources. So neither is
// pruned while it holds a retained object. In these tests, teamPVC is in teamNamespace, whereas the
// owner and the ConfigMaps are in "default". A "live list" is a request that bypasses the cache.

func (f *fixture) wantRetained(obj client.Object) {
	f.t.Helper()
	labels := f.reload(obj).GetLabels()
	expect.Equal(f.t, "set label of "+obj.GetName(), labels[setLabel], "retained")
}

func TestNamespaceStaysForItsContent(t *testing.T) {
	runWithApplyAndDelete(t, "uncached content of another set", func(t *testing.T, f *fixture, pruneAll func() error) {
		f.mustApply(teamNamespace())
		f.freezeCacheWith(teamNamespace())
		otherSet := f.set
		otherSet.FieldOwner = "other"
		must(t, otherSet.Apply(t.Context(), f.Client, f.site, retained(teamPVC())))

		// A failed search must not be taken for an empty Namespace.
		f.failRequest("live list PersistentVolumeClaim", errUnavailable)
		wantUnavailable(t, pruneAll())

		f.stopFailing()
		must(t, pruneAll())
		f.wantRetained(teamNamespace())
	})
	t.Run("retained until its retained content is gone", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(teamNamespace(), retained(teamPVC()), retained(configMap("home")))
		f.wantRetained(teamNamespace())

		// The PVC is no longer passed, so Apply has to search for it.
		f.failRequest("live list PersistentVolumeClaim", errUnavailable)
		wantUnavailable(t, f.apply(teamNamespace()))
		f.stopFailing()
		f.mustApply(teamNamespace())
		f.wantRetained(teamNamespace())

		// Without the PVC, the Namespace becomes an ordinary child, which can be pruned.
		f.deleteAsUser(teamPVC())
		f.mustApply(teamNamespace())
		f.mustApply()
		f.wantGone(teamNamespace())
	})
	t.Run("not pruned while a child in it is desired", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(teamNamespace(), teamPVC())

		f.mustApply(configMap("home"), teamPVC())
		f.wantExists(teamNamespace())

		f.mustApply(configMap("home"))
		f.wantGone(teamNamespace())
	})
}

// Retained objects do not keep a Namespace if they are terminating, or are in another namespace.
func TestOnlyRetainedContentThatStaysHoldsANamespace(t *testing.T) {
	f := newFixture(t)
	first, second := newPVC("team", "a", "1Gi"), newPVC("team", "b", "1Gi")
	f.mustApply(teamNamespace(), retained(configMap("home")))
	applyAndPruneNamespace := func() {
		f.mustApply(teamNamespace())
		f.mustApply()
	}

	f.mustApply(teamPVC(), retained(first), retained(second))
	f.wantLogged(`"child"="Namespace team" "holds"="PersistentVolumeClaim team/a"`)
	f.wantExists(teamNamespace())

	f.makeTerminating(first)
	applyAndPruneNamespace()
	f.wantExists(teamNamespace())

	f.makeTerminating(second)
	applyAndPruneNamespace()
	f.wantGone(teamNamespace())
}

// With an owner reference, the garbage collector would delete the Namespace, and so the PVC.
func TestNamespaceOfARetainedPVCIsCreatedWithoutAnOwner(t *testing.T) {
	t.Run("after another child", func(t *testing.T) {
		f := newFixture(t)
		namespace := teamNamespace()

		f.mustApply(configMap("home"), namespace, retained(teamPVC()))

		expect.Equal(t, "set label of the Namespace", namespace.Labels[setLabel], "retained")
	})
	t.Run("a cluster-scoped owner", func(t *testing.T) {
		f := newFixture(t)
		f.useClusterScopedSite()

		f.mustApply(teamNamespace(), retained(teamPVC()))

		f.wantNoOwners(teamNamespace())
	})
}

func crdForKind(t *testing.T, kind string) *unstructured.Unstructured {
	const format = `"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
		"metadata":{"name":"%ss.example.com"},"spec":{"group":"example.com","names":{"kind":%q}}`
	return fromJSONFields(t, fmt.Sprintf(format, strings.ToLower(kind), kind))
}

func emptyListFor(obj *unstructured.Unstructured) client.ObjectList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(apiutil.ListKind(obj.GroupVersionKind()))
	return list
}

func TestCRDStaysForARetainedObject(t *testing.T) {
	runWithApplyAndDelete(t, "two CRDs", func(t *testing.T, f *fixture, pruneAll func() error) {
		usedCRD, unusedCRD := crdForKind(t, "Backup"), crdForKind(t, "Report")
		backup := fromJSONFields(t, `"apiVersion":"example.com/v1","kind":"Backup",
			"metadata":{"namespace":"team","name":"b"}`)
		backup.SetLabels(map[string]string{setLabel: "retained"})
		f.set.Kinds = append(f.set.Kinds, emptyListFor(usedCRD), emptyListFor(backup))
		f.mustApply(usedCRD, unusedCRD)
		f.createAsUser(backup)

		// Pruning must be able to list the kind that the CRD defines.
		f.failRequest("live list Backup", errDenied)
		wantError(t, pruneAll(), "look for retained objects of kind Backup")

		// Other kinds do not matter.
		f.stopFailing()
		f.hooks["live list ConfigMap"] = func() error { return errUnavailable }
		must(t, pruneAll())
		f.wantExists(usedCRD)
		f.wantGone(unusedCRD)
	})
}
