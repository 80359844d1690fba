// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These tests create a Site again after an orphan deletion. A restore leaves the same objects.

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
)

// The orphans of an earlier Site do not make an ordinary deletion pass for an orphan deletion.
func TestGuideEarlierOrphansDoNotSkipTheBackup(t *testing.T) {
	withEachBackupOperator(t, func(f statefulFixture, operator backupOperator) {
		operator.serve(f)
		f.deleteSiteWith(metav1.DeletePropagationOrphan)
		f.createSiteAgain(v1alpha1.SiteSpec{Image: "blog:1", Suspend: true})
		f.awaitCondition("Reconciling", "Suspended")

		f.delete(f.site)

		f.awaitCondition("Reconciling", "Suspended: set spec.suspend to false to start the last backup")
		f.changeSpec(`{"suspend":false}`)
		f.awaitCondition("Reconciling", "if it keeps running, stop its workload")
		f.remove(f.server())
		f.finishBackup()
	})
}

// Neither another migration nor the backup starts beside the orphaned migration of an earlier Site.
func TestGuideOrphanedMigrationIsAwaited(t *testing.T) {
	f := newStatefulFixture(t)
	f.serve()
	f.changeSpec(`{"image":"blog:2"}`)
	orphan := f.awaitJob("blog:2")
	f.deleteSiteWith(metav1.DeletePropagationOrphan)

	f.createSiteAgain(v1alpha1.SiteSpec{Image: "blog:3"})

	f.awaitCondition("Reconciling", "OtherJob: Job "+orphan.Name+" must end first")
	f.expectJobs()

	f.delete(f.site)

	f.awaitCondition("Reconciling", "OtherJob: Job "+orphan.Name+" must end before the backup starts")
	f.requireAbsent(f.backup())

	f.remove(orphan, f.server())
	f.finishBackup()
}
