// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These tests check the two rules of the cleanup in backup.go: it never loses the data, and a
// deletion that cannot go on says in the status what to do.

import (
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// None of these circumstances prevents the backup, or keeps the deletion from ending afterwards.
func TestGuideStatefulDeletionTakesABackup(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		policy  metav1.DeletionPropagation
		prepare func(statefulFixture)
	}{
		"in the foreground": {policy: "Foreground", prepare: func(statefulFixture) {}},
		"a missing Secret":  {policy: "Background", prepare: func(f statefulFixture) { f.remove(f.login()) }},
		"a finished Job with the label and the PVC": {policy: "Background", prepare: func(f statefulFixture) {
			f.finishJob(f.nightlyJob("blog-data"))
		}},
		"a stranger's pods with the label": {policy: "Background", prepare: func(f statefulFixture) {
			stranger := deployment(f.site.Namespace, "blog-stats", 1)
			stranger.Spec.Template.Labels["site"] = "blog"
			create(f.T, stranger)
			available(f.T, stranger)
		}},
		"a stranger's Service with the name": {policy: "Foreground", prepare: func(f statefulFixture) {
			service := &corev1.Service{ObjectMeta: f.objectMeta("blog")}
			f.mergePatch(service, `{"metadata":{"labels":null,"ownerReferences":null}}`)
			f.awaitCondition("Stalled", "NameTaken")
		}},
		"a failed migration": {policy: "Background", prepare: func(f statefulFixture) {
			f.changeSpec(`{"image":"blog:2"}`)
			f.failJob(f.awaitJob("blog:2"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStatefulFixture(t)
			f.serve()
			pvc, password := f.dataPVC(), f.password()
			f.expectKept(pvc, password)
			server := f.serverPod()
			tc.prepare(f)

			f.deleteSiteWith(tc.policy)

			f.awaitBackupPod(f.site.Spec.Image)
			f.requireAbsent(server)
			f.finishBackup()
			f.expectKept(pvc, password)
		})
	}
}

// An orphan deletion ends, and leaves the pods and the data, even if the operator sees it only
// after the garbage collector has finished.
func TestGuideOrphanDeletionKeepsThePods(t *testing.T) {
	t.Parallel()
	for name, isSeenLate := range map[string]bool{"seen at once": false, "seen late": true} {
		t.Run(name, func(t *testing.T) {
			withEachBackupOperator(t, func(f statefulFixture, operator backupOperator) {
				stop := operator.serve(f)
				pod := f.serverPod()
				if isSeenLate {
					stop()
				}

				f.deleteSiteWith(metav1.DeletePropagationOrphan)
				if isSeenLate {
					f.awaitObject(f.site, "has released its children", func() bool { return len(f.site.Finalizers) == 1 })
					operator.run(f)
				}

				f.awaitGone(f.site)
				f.expectKept(f.dataPVC(), f.password(), f.server())
				f.reload(pod)
				expect.Equal(f, "deletionTimestamp of the pod", pod.DeletionTimestamp, nil)
			})
		})
	}
}

// If the orphans are gone before the operator looks, the deletion passes for an ordinary one. That
// costs a backup, but not the data.
func TestGuideOrphanDeletionWithoutOrphansKeepsTheData(t *testing.T) {
	f := newStatefulFixture(t)
	stop := f.serve()
	stop()
	f.deleteSiteWith(metav1.DeletePropagationOrphan)
	f.awaitObject(f.site, "has released its children", func() bool { return len(f.site.Finalizers) == 1 })
	f.remove(f.server(), &corev1.Service{ObjectMeta: f.objectMeta("blog")})

	f.runStateful()

	f.finishBackup()
	f.expectKept(f.dataPVC(), f.password())
}

// A suspended operator neither stops the pods nor backs up a volume that may be half restored.
func TestGuideDeletionWaitsWhileSuspended(t *testing.T) {
	withEachBackupOperator(t, func(f statefulFixture, operator backupOperator) {
		operator.serve(f)
		f.suspend()

		f.delete(f.site)

		f.awaitCondition("Reconciling", "Suspended: set spec.suspend to false to start the last backup")
		f.require(f.exists(f.server()), "the Deployment is still there")
		f.requireAbsent(f.backup())

		f.changeSpec(`{"suspend":false}`)
		f.finishBackup()
	})
}

// Nothing can be backed up in a terminating namespace, so not even a pause holds the Site.
func TestGuideSuspendedSiteDoesNotHoldItsNamespace(t *testing.T) {
	f := statefulFixture{newSiteFixture(t)}
	f.startBackupOperator() // its permissions do not disappear with the namespace
	f.awaitCondition("Ready", "Reconciled")
	f.suspend()

	f.delete(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.site.Namespace}})

	f.awaitGone(f.site)
}

// The backup waits for a running migration, and the pods keep running until that has ended.
func TestGuideDeletionWaitsForAMigration(t *testing.T) {
	f := newStatefulFixture(t)
	f.serve()
	f.changeSpec(`{"image":"blog:2"}`)
	migration := f.awaitJob("blog:2")

	f.delete(f.site)

	f.awaitCondition("Reconciling", "OtherJob: Job "+migration.Name+" must end before the backup starts")
	expect.Equal(t, "image during the wait", f.servedImage(), "blog:1")
	f.requireAbsent(f.backup())

	f.completeJob("blog:2")
	f.finishBackup()
}

// The backup waits for any pod that could write to the PVC, whatever its labels and its owner.
func TestGuideDeletionWaitsForAPodWithThePVC(t *testing.T) {
	f := newStatefulFixture(t)
	f.serveWithBackup()
	writer := &corev1.Pod{ObjectMeta: f.objectMeta("writer"), Spec: template("writer", nil).Spec}
	writer.Spec.Volumes = volumesOf("blog-data")
	create(t, writer)

	f.delete(f.site)

	f.awaitCondition("Reconciling", "Stopping: the backup starts when the pod writer is gone")
	f.requireAbsent(f.backup())

	f.remove(writer)
	f.finishBackup()
}

// A user who deletes a Site with a mistyped image gets a backup by following the status.
func TestGuideDeletionWithAMistypedImage(t *testing.T) {
	f := newStatefulFixture(t)
	f.serve()
	f.changeSpec(`{"image":"blog:typo"}`)
	stuck := f.awaitJob("blog:typo")

	f.delete(f.site)
	f.awaitCondition("Reconciling", "Job "+stuck.Name+" must end before the backup starts: delete it if it is stuck")
	f.remove(stuck)
	mistyped := f.awaitBackupPod("blog:typo")
	f.awaitCondition("Reconciling", "correct spec.image")

	f.changeSpec(`{"image":"blog:1"}`)

	f.awaitBackupPod("blog:1")
	f.requireAbsent(mistyped)
	f.finishBackup()
}

// A backup that has succeeded no longer counts if the data may have changed since it started.
func TestGuideOutdatedBackupRunsAgain(t *testing.T) {
	t.Parallel()
	for name, changeData := range map[string]func(statefulFixture){
		"the PVC was replaced": func(f statefulFixture) {
			old, replacement := f.dataPVC(), f.newDataPVC()
			f.reload(old)
			replacement.Labels = old.Labels
			f.remove(&f.podsWith("job-name", "blog-backup")[0], old) // the finished pod holds the PVC
			create(f.T, replacement)
		},
		"the Site was suspended": func(f statefulFixture) {
			f.changeSpec(`{"suspend":true}`)
			f.changeSpec(`{"suspend":false}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStatefulFixture(t)
			stop := f.serveWithBackup()
			f.delete(f.site)
			f.awaitBackupPod("blog:1")
			stop()
			outdated := f.backup()
			f.reload(outdated)
			f.finishJob(outdated)
			changeData(f)

			f.runWithBackup()

			f.awaitBackupAfter(outdated)
			f.finishBackup()
		})
	}
}

// Another Job of the Site does not pass for the last backup, even if it has the same name.
func TestGuideJobWithTheBackupsNameIsNoBackup(t *testing.T) {
	f := newStatefulFixture(t)
	f.serveWithBackup()
	namesake := f.backup()
	namesake.Spec.Template = template("on-demand", nil)
	namesake.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	onDemand := childrenOfKinds("site-on-demand", &batchv1.JobList{})
	harness.Must(t, onDemand.Apply(t.Context(), f.live, f.site, keep.With(namesake, keep.Once)))
	f.finishJob(namesake)

	f.delete(f.site)

	f.awaitBackupAfter(namesake)
	f.finishBackup()
}

// awaitBackupAfter waits until a new backup has replaced the earlier Job, and that Job's pods are
// gone. It ends the test if the Site disappears instead.
func (f statefulFixture) awaitBackupAfter(earlier *batchv1.Job) {
	f.Helper()
	harness.Within(f, harness.Timeout, "a new backup starts", func() bool {
		f.require(f.exists(f.site), "the Site waits for a new backup")
		job := f.backup()
		isReplaced := f.exists(job) && job.UID != earlier.UID
		return isReplaced && len(f.podsWith(batchv1.ControllerUidLabel, string(earlier.UID))) == 0
	})
}

// After a failed backup, the user can give it up, and still has the data.
func TestGuideFailedBackupCanBeGivenUp(t *testing.T) {
	f := newStatefulFixture(t)
	f.serve()
	f.delete(f.site)
	f.awaitBackupPod("blog:1")
	f.failJob(f.backup())

	f.giveUpBackup("Stalled")

	f.expectKept(f.dataPVC(), f.password())
}

// If the PVC that the Site once had cannot be backed up, the deletion stops and says why. It leaves
// the Deployment alone, whose pod is all that keeps a terminating PVC alive.
func TestGuideDeletionReportsAnUnusablePVC(t *testing.T) {
	t.Parallel()
	removePVC := func(f statefulFixture) {
		f.mergePatch(f.server(), `{"spec":{"replicas":0}}`)
		f.remove(f.dataPVC())
	}
	for name, tc := range map[string]struct {
		prepare    func(statefulFixture)
		wantStatus string
	}{
		"missing": {prepare: removePVC, wantStatus: "PVCMissing: PVC blog-data does not exist"},
		"terminating": {
			prepare:    func(f statefulFixture) { f.delete(f.dataPVC()) },
			wantStatus: "PVCTerminating: PVC blog-data is being deleted",
		},
		"somebody else's": {
			prepare: func(f statefulFixture) {
				removePVC(f)
				create(f.T, f.newDataPVC())
			},
			wantStatus: "NameTaken",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStatefulFixture(t)
			stop := f.serve()
			stop()
			tc.prepare(f)

			f.delete(f.site)
			f.runStateful()

			f.awaitCondition("Stalled", tc.wantStatus)
			f.requireAbsent(f.backup())
			f.require(f.exists(f.server()), "the Deployment is still there")

			f.giveUpBackup("Stalled")
			f.expectKept(f.password())
		})
	}
}

// If the PVC cannot be bound, the backup's pod never starts, and the status names the PVC.
func TestGuideDeletionReportsAnUnboundPVC(t *testing.T) {
	f := newStatefulFixture(t)
	f.serve()
	old := f.dataPVC()
	f.reload(old)
	f.suspend()
	f.remove(f.dataPVC())
	unbound := f.newDataPVC()
	unbound.Labels, unbound.Spec.StorageClassName = old.Labels, new("not-installed")
	create(t, unbound)
	f.changeSpec(`{"suspend":false}`)

	f.delete(f.site)

	f.awaitCondition("Reconciling", "PVC blog-data is not bound")
	f.giveUpBackup("Reconciling")
	f.expectKept(unbound)
}

// A Site that never got its PVC, because the name was taken, does not back up the stranger's data.
// A backup would keep the Site, because Jobs do not end by themselves here.
func TestGuideDeletionSparesAForeignPVC(t *testing.T) {
	withEachBackupOperator(t, func(f statefulFixture, operator backupOperator) {
		foreign := f.newDataPVC()
		create(f.T, foreign)
		operator.run(f)
		f.awaitCondition("Stalled", "NameTaken")

		f.delete(f.site)

		f.awaitGone(f.site)
		f.expectKept(foreign)
		expect.Equal(f, "number of labels of the PVC", len(foreign.Labels), 0)
	})
}
