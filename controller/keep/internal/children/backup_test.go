// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// copyAsUser stores a copy of a stored object, including its labels and owner references.
func copyAsUser(f *keeptest.Fixture, original client.Object, namespace, name string) client.Object {
	backup := f.Reload(keeptest.Clone(original))
	backup.SetNamespace(namespace)
	backup.SetName(name)
	backup.SetUID("")
	backup.SetResourceVersion("")
	backup.SetManagedFields(nil)
	f.CreateAsUser(backup)
	return backup
}

// A user's copy of a child looks like a child that is no longer desired. It must be left alone,
// which is possible because its owner label was computed for the name of the original.
func TestBackupOfAChildIsNotPruned(t *testing.T) {
	localPVC := keeptest.NewPVC("default", "data", "1Gi") // in the namespace of the Site
	remotePVC := keeptest.NewPVC("team", "data", "1Gi")
	tests := map[string]struct {
		clusterScopedOwner bool
		child              client.Object
		copyTo             string // namespace/name
	}{
		"another name":                    {child: localPVC, copyTo: "default/backup"},
		"another namespace":               {child: keeptest.ConfigMap("home"), copyTo: "team/home"},
		"a child in another namespace":    {child: remotePVC, copyTo: "team/backup"},
		"into the namespace of the owner": {child: remotePVC, copyTo: "default/data"},
		"cluster-scoped owner, another name": {
			clusterScopedOwner: true, child: remotePVC, copyTo: "team/backup",
		},
		"cluster-scoped owner, another namespace": {
			clusterScopedOwner: true, child: remotePVC, copyTo: "others/data",
		},
		"cluster-scoped owner and child": {
			clusterScopedOwner: true, child: keeptest.TeamNamespace(), copyTo: "/backup",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			var owner client.Object = f.Site
			if tc.clusterScopedOwner {
				owner = keeptest.ClusterScopedOwner()
				f.CreateAsUser(owner)
			}
			keeptest.Must(t, f.Set.Apply(f.Context, f, owner, keeptest.Disposable(keeptest.Clone(tc.child))))
			backupNamespace, backupName, _ := strings.Cut(tc.copyTo, "/")
			backup := copyAsUser(f, tc.child, backupNamespace, backupName)

			// Retain the child, take it back, prune it, and finally delete the whole set.
			keeptest.Must(t, f.Set.Apply(f.Context, f, owner, keeptest.Retained(keeptest.Clone(tc.child))))
			keeptest.Must(t, f.Set.Apply(f.Context, f, owner, keeptest.Disposable(keeptest.Clone(tc.child))))
			keeptest.Must(t, f.Set.ApplyStages(f.Context, f, owner))
			f.WantGone(keeptest.Clone(tc.child))
			keeptest.Must(t, f.Set.Delete(f.Context, f, owner))

			f.WantUnchanged(backup)
		})
	}
}

// A real child must not be mistaken for a copy, or it would never be deleted. So a child without
// the owner label is pruned. For a child that is passed to Apply, the controller reference alone
// proves ownership, so that Apply can restore a label that someone has edited.
func TestRealChildIsPrunedWhateverItsHistory(t *testing.T) {
	histories := map[string]func(*keeptest.Fixture){
		"no owner label, as written by Wherry 0.4.0": func(f *keeptest.Fixture) {
			f.PatchAsUser(keeptest.ConfigMap("home"), `{"metadata":{"labels":{"wherry.dev/owner":null}}}`)
		},
		"owner label inherited from the owner, as written by Wherry 0.4.0": func(f *keeptest.Fixture) {
			f.PatchAsUser(f.Site, keeptest.SetOtherOwnerLabel)
			f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.SetOtherOwnerLabel)
		},
		"owner label changed and repaired": func(f *keeptest.Fixture) {
			f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.SetOtherOwnerLabel)
			f.MustApply(keep.With(keeptest.ConfigMap("home"), keep.Once))
		},
		"restored from a copy": func(f *keeptest.Fixture) {
			backup := copyAsUser(f, keeptest.ConfigMap("home"), "default", "backup")
			f.DeleteAsUser(keeptest.ConfigMap("home"))
			copyAsUser(f, backup, "default", "home")
		},
		"restored with its owner": func(f *keeptest.Fixture) {
			f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.RemoveOwners)
			f.PatchAsUser(f.Site, keeptest.RemoveFinalizers)
			f.DeleteAsUser(f.Site)
			f.Site = keeptest.SiteNamed("blog")
			f.CreateAsUser(f.Site)
			f.MustApply(keeptest.ConfigMap("home"))
		},
	}
	for name, replayHistory := range histories {
		runWithApplyAndDelete(t, name, func(t *testing.T, f *keeptest.Fixture, pruneAll func() error) {
			f.MustApply(keeptest.ConfigMap("home"))
			replayHistory(f)

			keeptest.Must(t, pruneAll())

			f.WantGone(keeptest.ConfigMap("home"))
		})
	}

	t.Run("cluster-scoped, but stored with a namespace by a fake client", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		owner := keeptest.ClusterScopedOwner()
		f.CreateAsUser(owner)
		child := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "team"}}
		keeptest.Must(t, f.Set.Apply(f.Context, f, owner, keeptest.Disposable(child)))
		f.WantExists(child)

		keeptest.Must(t, f.Set.Apply(f.Context, f, owner))

		f.WantGone(child)
	})
}
