// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These tests upgrade an operator that was built from the examples of Wherry 0.21.0. The functions
// named old… create the objects that those examples created: same sets, rules and finalizers.

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// oldData does what data.go did, whose set was named site-storage.
func oldData(f statefulFixture) {
	password := f.password()
	password.Data = map[string][]byte{"password": []byte("old")}
	storage := childrenOfKinds("site-storage", &corev1.SecretList{}, &corev1.PersistentVolumeClaimList{})
	harness.Must(f, storage.Apply(f.Context(), f.live, f.site,
		keep.With(password, keep.Once, keep.Retain), keep.With(f.newDataPVC(), keep.Retain)))
	oldServer(f)
}

// oldBackup does what backup.go did before a deletion.
func oldBackup(f statefulFixture) {
	f.mergePatch(f.site, `{"metadata":{"finalizers":["web.example.com/backup"]}}`)
	oldData(f)
}

// oldRetention does what retention.go did with retention off.
func oldRetention(f statefulFixture) {
	f.mergePatch(f.site, `{"metadata":{"finalizers":["web.example.com/storage"]}}`)
	storage := childrenOfKinds("site-storage", &corev1.PersistentVolumeClaimList{})
	harness.Must(f, storage.Apply(f.Context(), f.live, f.site, f.newDataPVC()))
	oldServer(f)
}

// oldServer applies the Deployment of children.go with the PVC, and the default strategy.
func oldServer(f statefulFixture) {
	server := deployment(f.site.Namespace, "blog", 1)
	server.Spec.Selector.MatchLabels = map[string]string{"site": "blog"}
	server.Spec.Template.Labels = map[string]string{"site": "blog"}
	server.Spec.Template.Spec.Volumes = volumesOf("blog-data")
	workload := childrenOfKinds("site-operator", &appsv1.DeploymentList{})
	harness.Must(f, workload.Apply(f.Context(), f.live, f.site, server))
	available(f.T, server)
}

// Under the new code, an old Site keeps its PVC and its password, and its deletion ends.
func TestGuideUpgradeKeepsTheData(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		createOld   func(statefulFixture)
		hasPassword bool
	}{
		"data.go":      {createOld: oldData, hasPassword: true},
		"backup.go":    {createOld: oldBackup, hasPassword: true},
		"retention.go": {createOld: oldRetention},
	} {
		t.Run(name, func(t *testing.T) {
			withEachBackupOperator(t, func(f statefulFixture, operator backupOperator) {
				tc.createOld(f)
				pvc, password := f.dataPVC(), f.password()
				f.reload(pvc)

				operator.serve(f)
				f.deleteSiteWith(metav1.DeletePropagationForeground)

				f.finishBackup()
				f.expectKept(pvc, password)
				if tc.hasPassword {
					expect.Equal(f, "password", string(password.Data["password"]), "old")
				}
			})
		})
	}
}

// The same holds for a Site that is deleted before the new code has reconciled it. Only a Site that
// has the backup's finalizer already can get a backup then.
func TestGuideUpgradeDuringADeletionKeepsTheData(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		createOld  func(statefulFixture)
		wantBackup bool
	}{
		"backup.go":    {createOld: oldBackup, wantBackup: true},
		"retention.go": {createOld: oldRetention},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStatefulFixture(t)
			tc.createOld(f)
			f.delete(f.site)

			f.runStateful()

			if tc.wantBackup {
				f.finishBackup()
			}
			f.awaitGone(f.site)
			f.expectKept(f.dataPVC())
		})
	}
}

// The old code's backup Job does not record its source, so the new code runs the backup again.
func TestGuideUpgradeDuringABackup(t *testing.T) {
	f := newStatefulFixture(t)
	oldBackup(f)
	old := f.backup()
	old.Spec.Template = template("old-backup", nil)
	old.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	backup := childrenOfKinds("site-backup", &batchv1.JobList{})
	harness.Must(t, backup.Apply(t.Context(), f.live, f.site, keep.With(old, keep.Once)))
	f.delete(f.site)

	f.runWithBackup()

	f.finishBackup()
	f.expectKept(f.dataPVC(), f.password())
}

// The new retention.go takes over the old one's PVC, and still retains it at the last moment.
func TestGuideUpgradeOfRetention(t *testing.T) {
	f := newStatefulFixture(t)
	oldRetention(f)
	pvc := f.dataPVC()
	f.reload(pvc)
	f.annotate(`{"pvc":"blog-data"}`)
	stop := f.run(syncWithRetention)
	f.awaitCondition("Ready", "Reconciled")
	stop()

	f.annotate(`{"retain":"true"}`)
	f.delete(f.site)
	f.run(syncWithRetention)

	f.awaitGone(f.site)
	f.expectKept(pvc)
}
