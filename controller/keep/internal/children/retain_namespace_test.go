// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Deleting a Namespace deletes its content, and deleting a CRD its custom resources. So neither is
// pruned while it holds a retained object. In these tests, TeamPVC is in TeamNamespace, whereas the
// owner and the ConfigMaps are in "default". A "live list" is a request that bypasses the cache.

func wantRetained(f *keeptest.Fixture, obj client.Object) {
	f.T.Helper()
	labels := f.Reload(obj).GetLabels()
	expect.Equal(f.T, "set label of "+obj.GetName(), labels[keeptest.SetLabel], "retained")
}

func TestNamespaceStaysForItsContent(t *testing.T) {
	runWithApplyAndDelete(t, "uncached content of another set", func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
		f.MustApply(keeptest.TeamNamespace())
		f.FreezeCacheWith(keeptest.TeamNamespace())
		otherSet := f.Set
		otherSet.FieldOwner = "other"
		keeptest.Must(t, otherSet.Apply(t.Context(), f.Client, f.Site, keeptest.Retained(keeptest.TeamPVC())))

		// A failed search must not be taken for an empty Namespace.
		f.FailRequest("live list PersistentVolumeClaim", keeptest.ErrUnavailable)
		keeptest.WantUnavailable(t, pruneAll())

		f.StopFailing()
		keeptest.Must(t, pruneAll())
		wantRetained(f, keeptest.TeamNamespace())
	})
	t.Run("retained until its retained content is gone", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.TeamNamespace(), keeptest.Retained(keeptest.TeamPVC()), keeptest.Retained(keeptest.ConfigMap("home")))
		wantRetained(f, keeptest.TeamNamespace())

		// The PVC is no longer passed, so Apply has to search for it.
		f.FailRequest("live list PersistentVolumeClaim", keeptest.ErrUnavailable)
		keeptest.WantUnavailable(t, f.ApplyChildren(keeptest.TeamNamespace()))
		f.StopFailing()
		f.MustApply(keeptest.TeamNamespace())
		wantRetained(f, keeptest.TeamNamespace())

		// Without the PVC, the Namespace becomes an ordinary child, which can be pruned.
		f.DeleteAsUser(keeptest.TeamPVC())
		f.MustApply(keeptest.TeamNamespace())
		f.MustApply()
		f.WantGone(keeptest.TeamNamespace())
	})
	t.Run("not pruned while a child in it is desired", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.TeamNamespace(), keeptest.TeamPVC())

		f.MustApply(keeptest.ConfigMap("home"), keeptest.TeamPVC())
		f.WantExists(keeptest.TeamNamespace())

		f.MustApply(keeptest.ConfigMap("home"))
		f.WantGone(keeptest.TeamNamespace())
	})
}

// Retained objects do not keep a Namespace if they are terminating, or are in another namespace.
func TestOnlyRetainedContentThatStaysHoldsANamespace(t *testing.T) {
	f := keeptest.NewFixture(t)
	first, second := keeptest.NewPVC("team", "a", "1Gi"), keeptest.NewPVC("team", "b", "1Gi")
	f.MustApply(keeptest.TeamNamespace(), keeptest.Retained(keeptest.ConfigMap("home")))
	applyAndPruneNamespace := func() {
		f.MustApply(keeptest.TeamNamespace())
		f.MustApply()
	}

	f.MustApply(keeptest.TeamPVC(), keeptest.Retained(first), keeptest.Retained(second))
	f.WantLogged(`"child"="Namespace team" "holds"="PersistentVolumeClaim team/a"`)
	f.WantExists(keeptest.TeamNamespace())

	f.MakeTerminating(first)
	applyAndPruneNamespace()
	f.WantExists(keeptest.TeamNamespace())

	f.MakeTerminating(second)
	applyAndPruneNamespace()
	f.WantGone(keeptest.TeamNamespace())
}

// With an owner reference, the garbage collector would delete the Namespace, and so the PVC.
func TestNamespaceOfARetainedPVCIsCreatedWithoutAnOwner(t *testing.T) {
	t.Run("after another child", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		namespace := keeptest.TeamNamespace()

		f.MustApply(keeptest.ConfigMap("home"), namespace, keeptest.Retained(keeptest.TeamPVC()))

		expect.Equal(t, "set label of the Namespace", namespace.Labels[keeptest.SetLabel], "retained")
	})
	t.Run("a cluster-scoped owner", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.UseClusterScopedSite()

		f.MustApply(keeptest.TeamNamespace(), keeptest.Retained(keeptest.TeamPVC()))

		f.WantNoOwners(keeptest.TeamNamespace())
	})
}

func crdForKind(t *testing.T, kind string) *unstructured.Unstructured {
	const format = `"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
		"metadata":{"name":"%ss.example.com"},"spec":{"group":"example.com","names":{"kind":%q}}`
	return keeptest.FromJSONFields(t, fmt.Sprintf(format, strings.ToLower(kind), kind))
}

func emptyListFor(obj *unstructured.Unstructured) client.ObjectList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(apiutil.ListKind(obj.GroupVersionKind()))
	return list
}

func TestCRDStaysForARetainedObject(t *testing.T) {
	runWithApplyAndDelete(t, "two CRDs", func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
		usedCRD, unusedCRD := crdForKind(t, "Backup"), crdForKind(t, "Report")
		backup := keeptest.FromJSONFields(t, `"apiVersion":"example.com/v1","kind":"Backup",
			"metadata":{"namespace":"team","name":"b"}`)
		backup.SetLabels(map[string]string{keeptest.SetLabel: "retained"})
		f.Set.Kinds = append(f.Set.Kinds, emptyListFor(usedCRD), emptyListFor(backup))
		f.MustApply(usedCRD, unusedCRD)
		f.CreateAsUser(backup)

		// Pruning must be able to list the kind that the CRD defines.
		f.FailRequest("live list Backup", keeptest.ErrDenied)
		keeptest.WantError(t, pruneAll(), "look for retained objects of kind Backup")

		// Other kinds do not matter.
		f.StopFailing()
		f.Hooks["live list ConfigMap"] = func() error { return keeptest.ErrUnavailable }
		keeptest.Must(t, pruneAll())
		f.WantExists(usedCRD)
		f.WantGone(unusedCRD)
	})
}
