// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// copyAsUser stores a copy of a stored object, including its labels and owner references.
func (f *fixture) copyAsUser(original client.Object, namespace, name string) client.Object {
	backup := f.reload(clone(original))
	backup.SetNamespace(namespace)
	backup.SetName(name)
	backup.SetUID("")
	backup.SetResourceVersion("")
	backup.SetManagedFields(nil)
	f.createAsUser(backup)
	return backup
}

// A user's copy of a child looks like a child that is no longer desired. It must be left alone,
// which is possible because its owner label was computed for the name of the original.
func TestBackupOfAChildIsNotPruned(t *testing.T) {
	localPVC := newPVC("default", "data", "1Gi") // in the namespace of the Site
	remotePVC := newPVC("team", "data", "1Gi")
	tests := map[string]struct {
		clusterScopedOwner bool
		child              client.Object
		copyTo             string // namespace/name
	}{
		"another name":                    {child: localPVC, copyTo: "default/backup"},
		"another namespace":               {child: configMap("home"), copyTo: "team/home"},
		"a child in another namespace":    {child: remotePVC, copyTo: "team/backup"},
		"into the namespace of the owner": {child: remotePVC, copyTo: "default/data"},
		"cluster-scoped owner, another name": {
			clusterScopedOwner: true, child: remotePVC, copyTo: "team/backup",
		},
		"cluster-scoped owner, another namespace": {
			clusterScopedOwner: true, child: remotePVC, copyTo: "others/data",
		},
		"cluster-scoped owner and child": {
			clusterScopedOwner: true, child: teamNamespace(), copyTo: "/backup",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			var owner client.Object = f.site
			if tc.clusterScopedOwner {
				owner = clusterScopedOwner()
				f.createAsUser(owner)
			}
			must(t, f.set.Apply(f.ctx, f, owner, disposable(clone(tc.child))))
			backupNamespace, backupName, _ := strings.Cut(tc.copyTo, "/")
			backup := f.copyAsUser(tc.child, backupNamespace, backupName)

			// Retain the child, take it back, prune it, and finally delete the whole set.
			must(t, f.set.Apply(f.ctx, f, owner, retained(clone(tc.child))))
			must(t, f.set.Apply(f.ctx, f, owner, disposable(clone(tc.child))))
			must(t, f.set.ApplyStages(f.ctx, f, owner))
			f.wantGone(clone(tc.child))
			must(t, f.set.Delete(f.ctx, f, owner))

			f.wantUnchanged(backup)
		})
	}
}

// A real child must not be mistaken for a copy, or it would never be deleted.
func TestRealChildIsPrunedWhateverItsHistory(t *testing.T) {
	histories := map[string]func(*fixture){
		"no owner label, as written by Wherry 0.4.0": func(f *fixture) {
			f.patchAsUser(configMap("home"), `{"metadata":{"labels":{"wherry.dev/owner":null}}}`)
		},
		"owner label inherited from the owner, as written by Wherry 0.4.0": func(f *fixture) {
			f.patchAsUser(f.site, setOtherOwnerLabel)
			f.patchAsUser(configMap("home"), setOtherOwnerLabel)
		},
		"owner label changed and repaired": func(f *fixture) {
			f.patchAsUser(configMap("home"), setOtherOwnerLabel)
			f.mustApply(keep.With(configMap("home"), keep.Once))
		},
		"restored from a copy": func(f *fixture) {
			backup := f.copyAsUser(configMap("home"), "default", "backup")
			f.deleteAsUser(configMap("home"))
			f.copyAsUser(backup, "default", "home")
		},
		"restored with its owner": func(f *fixture) {
			f.patchAsUser(configMap("home"), removeOwners)
			f.patchAsUser(f.site, removeFinalizers)
			f.deleteAsUser(f.site)
			f.site = siteNamed("blog")
			f.createAsUser(f.site)
			f.mustApply(configMap("home"))
		},
	}
	for name, replayHistory := range histories {
		runWithApplyAndDelete(t, name, func(t *testing.T, f *fixture, pruneAll func() error) {
			f.mustApply(configMap("home"))
			replayHistory(f)

			must(t, pruneAll())

			f.wantGone(configMap("home"))
		})
	}

	t.Run("cluster-scoped, but stored with a namespace by a fake client", func(t *testing.T) {
		f := newFixture(t)
		owner := clusterScopedOwner()
		f.createAsUser(owner)
		child := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "team"}}
		must(t, f.set.Apply(f.ctx, f, owner, disposable(child)))
		f.wantExists(child)

		must(t, f.set.Apply(f.ctx, f, owner))

		f.wantGone(child)
	})
}
