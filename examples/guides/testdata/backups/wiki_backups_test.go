// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"

	"example.com/wiki/api/v1alpha1"
)

// TestWikiBackups checks the nightly and the last backup.
func TestWikiBackups(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, corev1.AddToScheme)
	run := func(name string, test func(*wikiScenario)) {
		t.Run(name, func(t *testing.T) {
			s := newWikiScenario(t, operator, name)
			s.patch(s.obj, `{"metadata":{"annotations":{"tools.example.com/skip-backup":null}}}`)
			test(s)
		})
	}

	run("nightly", func(s *wikiScenario) {
		cronJob := &batchv1.CronJob{ObjectMeta: s.named(s.obj.Name)}
		s.expect(s.exists(cronJob) && !*cronJob.Spec.Suspend, "an active CronJob")

		job := &batchv1.Job{ObjectMeta: s.named("tonight"), Spec: cronJob.Spec.JobTemplate.Spec}
		must(s.T, operator.Create(s.Context(), job))
		s.eventually("the backup succeeds", func() bool { return s.exists(job) && job.Status.Succeeded == 1 })
		s.expect(job.Spec.Template.Spec.Containers[0].VolumeMounts[0].ReadOnly, "a read-only volume")

		s.change(`{"suspend":true}`)
		s.waitFor("Suspended")
		s.expect(s.exists(cronJob) && *cronJob.Spec.Suspend, "a suspended CronJob")
	})

	run("nightly-failure", func(s *wikiScenario) {
		failing := s.scheduleBackup("monday", "fail")
		s.patch(failing, `{"spec":{"suspend":false}}`)
		s.waitFor("BackupFailed")
		s.waitForMessage("-l tools.example.com/backup-of=" + s.obj.Name)

		// The failure holds back no rollout, and is still reported while the next backup runs.
		next := s.scheduleBackup("tuesday", "complete")
		s.change(`{"image":"example.com/wiki:2"}`)
		s.waitFor("BackupFailed")
		s.expect(s.exists(s.pod) && s.pod.Spec.Containers[0].Image == "example.com/wiki:2", "the new image")

		s.patch(next, `{"spec":{"suspend":false}}`)
		s.waitUntilReady()
		s.expect(meta.FindStatusCondition(s.obj.Status.Conditions, "BackupFailed") == nil, "no condition BackupFailed")
		s.expect(s.exists(failing) && failing.Labels["tools.example.com/backup-of"] == s.obj.Name, "the failed Job remains")
	})

	run("last", func(s *wikiScenario) {
		// A PVC that was restored by hand has no labels.
		s.patch(s.pvc, `{"metadata":{"labels":null}}`)
		job := &batchv1.Job{ObjectMeta: s.named(s.obj.Name + "-backup")}
		quota := &corev1.ResourceQuota{ObjectMeta: s.named("quota")}

		s.simulate("slow-stop")
		must(s.T, operator.Delete(s.Context(), s.obj))
		s.waitFor("Stopping")
		s.expect(!s.exists(job), "no backup while the server runs")

		// The object remains for as long as the Job has not succeeded.
		s.patch(quota, `{"spec":{"hard":{"limits.cpu":"0"}}}`)
		s.eventually("a full quota", func() bool { return s.exists(quota) && quota.Status.Hard.Name("limits.cpu", "").IsZero() })
		s.simulate("")
		s.waitForMessage(job.Name + " is not ready")
		s.expect(s.exists(job) && job.Spec.Template.Spec.Containers[0].VolumeMounts[0].Name == "data", "a Job with the volume")

		s.change(`{"suspend":true}`)
		s.waitFor("Suspended")
		s.expect(!s.exists(job), "no backup during a suspension")

		s.remove(quota)
		s.change(`{"suspend":false}`)
		operator.WaitUntilGone(s.T, s.obj)
		s.expect(s.exists(s.pvc) && s.exists(s.password), "the data remains")
	})

	// Argo CD deletes in the foreground. The namespace has a quota, and admits only restricted pods.
	run("foreground", func(s *wikiScenario) {
		s.patch(s.obj, `{"metadata":{"annotations":null}}`) // as Replace=true does
		s.patch(s.obj, `{"metadata":{"finalizers":["tools.example.com/backup","example.com/hold"]}}`)
		must(s.T, operator.Delete(s.Context(), s.obj, client.PropagationPolicy("Foreground")))

		s.eventually("the cleanup ends", func() bool { return s.exists(s.obj) && len(s.obj.Finalizers) == 1 })
		job := &batchv1.Job{ObjectMeta: s.named(s.obj.Name + "-backup")}
		s.expect(s.exists(job) && job.Status.Succeeded == 1, "a backup")
		s.expect(s.exists(s.pvc) && s.exists(s.password), "the data remains")
		s.patch(s.obj, `{"metadata":{"finalizers":null}}`)
	})

	run("give-up", func(s *wikiScenario) {
		must(s.T, operator.Delete(s.Context(), s.pvc))
		s.waitFor("DataMissing")
		must(s.T, operator.Delete(s.Context(), s.obj))
		s.waitForMessage("skip-backup=true")
		s.expect(s.exists(s.pod) && s.pod.DeletionTimestamp == nil, "the pod with the only copy keeps running")

		s.patch(s.obj, `{"metadata":{"annotations":{"tools.example.com/skip-backup":"true"}}}`)
		operator.WaitUntilGone(s.T, s.obj)
	})

	// This Wiki gets a password, but never a volume.
	run("refused-pvc", func(s *wikiScenario) {
		quota := &corev1.ResourceQuota{ObjectMeta: s.named("quota")}
		s.patch(quota, `{"spec":{"hard":{"persistentvolumeclaims":"1"}}}`)
		s.eventually("a full quota", func() bool { return s.exists(quota) && !quota.Status.Used.Name("persistentvolumeclaims", "").IsZero() })
		s.obj = &v1alpha1.Wiki{ObjectMeta: s.named("second"), Spec: s.obj.Spec}
		must(s.T, operator.Create(s.Context(), s.obj))
		s.waitForMessage("exceeded quota")

		s.remove(s.obj)
	})

	run("namespace", func(s *wikiScenario) {
		must(s.T, operator.Delete(s.Context(), &corev1.Namespace{Name: s.namespace}))
		operator.WaitUntilGone(s.T, s.obj)
	})
}

// scheduleBackup does what Kubernetes does when the nightly backup is due, except that the Job is
// suspended. Once it is resumed, its pod has the given simulated behavior.
func (s *wikiScenario) scheduleBackup(name, behavior string) *batchv1.Job {
	s.Helper()
	cronJob := &batchv1.CronJob{ObjectMeta: s.named(s.obj.Name)}
	s.expect(s.exists(cronJob), "a CronJob")

	job := &batchv1.Job{ObjectMeta: s.named(name), Spec: *cronJob.Spec.JobTemplate.Spec.DeepCopy()}
	job.Spec.Suspend, job.Spec.BackoffLimit = new(true), new(int32(0))
	job.Spec.Template.Annotations = map[string]string{"wherry.dev/simulate": behavior}
	must(s.T, ctrl.SetControllerReference(cronJob, job, s.operator.Scheme()))
	must(s.T, s.operator.Create(s.Context(), job))

	patch := client.MergeFrom(cronJob.DeepCopy())
	cronJob.Status.LastScheduleTime = &job.CreationTimestamp
	cronJob.Status.Active = []corev1.ObjectReference{{Kind: "Job", Namespace: job.Namespace, Name: job.Name, UID: job.UID}}
	must(s.T, s.operator.Status().Patch(s.Context(), cronJob, patch))
	return job
}
