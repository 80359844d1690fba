// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	clocktesting "k8s.io/utils/clock/testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const day = 24 * time.Hour

func jobSpec() batchv1.JobSpec {
	job := batchv1.JobSpec{BackoffLimit: new(int32(0)), Template: corev1.PodTemplateSpec{Spec: podSpec()}}
	job.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	return job
}

func nightly(namespace string, history int) *api.Backup {
	return &api.Backup{ObjectMeta: named(namespace, "nightly"), Spec: api.BackupSpec{Hours: 24, History: history, Job: jobSpec()}}
}

// backups is a Backup with its operator. The clock starts at noon of a day before the Backup was created.
type backups struct {
	*api.Backup
	t       *testing.T
	clock   *clocktesting.FakeClock
	first   time.Time // a midnight after the creation
	created atomic.Int64
	stop    func()
}

func newBackups(t *testing.T, history int) *backups {
	today := time.Now().Truncate(day)
	b := &backups{Backup: nightly(newNamespace(t), history), t: t, first: today.Add(2 * day)}
	b.clock = clocktesting.NewFakeClock(today.Add(-day / 2))
	create(t, b.Backup)
	b.start()
	b.await("Reconciled")
	return b
}

func (b *backups) start() {
	b.stop = run(b.t.Context(), b.t, optionsFor(b.Namespace), counting(&b.created, http.MethodPost, "jobs"), func(mgr ctrl.Manager) error {
		return (&patterns.BackupReconciler{Client: mgr.GetClient(), Clock: b.clock}).SetupWithManager(mgr)
	})
}

func (b *backups) await(reason string) {
	b.t.Helper()
	awaitReason(b.t, b.Backup, &b.Status.Conditions, reason)
}

func (b *backups) midnight(night int) time.Time { return b.first.Add(time.Duration(night) * day) }

func (b *backups) jobName(night int) string { return fmt.Sprint("nightly-", b.midnight(night).Unix()) }

// runNight moves the clock past a midnight, and waits until the status is about that night's Job and has a reason.
func (b *backups) runNight(night int, reason string) {
	b.t.Helper()
	b.clock.SetTime(b.midnight(night).Add(time.Minute))
	wake(b.t, b.Backup)
	harness.Eventually(b.t, "the run is noted", func() error {
		harness.Must(b.t, read(b.t, b.Backup))
		return want(b.Status.LastRun.UTC(), b.midnight(night).UTC())
	})
	b.await(reason)
}

func (b *backups) awaitJobs(names ...string) {
	b.t.Helper()
	harness.Eventually(b.t, "the Jobs", func() error {
		var jobs batchv1.JobList
		harness.Must(b.t, live.List(b.t.Context(), &jobs, client.InNamespace(b.Namespace)))
		var got []string
		for _, job := range jobs.Items {
			got = append(got, job.Name)
		}
		return want(got, names)
	})
}

// simulate sets what the pods of later Jobs do.
func (b *backups) simulate(what string) {
	merge(b.t, b.Backup, fmt.Sprintf(`{"spec":{"job":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":%q}}}}}}`, what))
	harness.Eventually(b.t, "the operator has the new spec", func() error {
		harness.Must(b.t, read(b.t, b.Backup))
		return want(b.Status.ObservedGeneration, b.Generation)
	})
}

func TestDeletedJobsDoNotRunAgain(t *testing.T) {
	t.Parallel()
	b := newBackups(t, 5)
	b.awaitJobs() // nothing is due for the time before the creation
	b.runNight(0, "Reconciled")
	b.runNight(3, "Reconciled") // the nights between are not made up for
	b.awaitJobs(b.jobName(0), b.jobName(3))

	background := client.PropagationPolicy(metav1.DeletePropagationBackground)
	harness.Must(t, live.DeleteAllOf(t.Context(), &batchv1.Job{}, client.InNamespace(b.Namespace), background))
	b.stop()
	merge(t, b.Backup, `{"spec":{"history":4}}`) // the new generation shows when the new process has reconciled
	b.start()
	b.await("Reconciled")
	b.awaitJobs()
	b.runNight(4, "Reconciled")
	b.awaitJobs(b.jobName(4))
	harness.Must(t, want(b.created.Load(), 3))
}

func TestOnlyOwnFinishedJobsArePruned(t *testing.T) {
	t.Parallel()
	b := newBackups(t, 1)
	foreign := &batchv1.Job{ObjectMeta: named(b.Namespace, "by-hand"), Spec: jobSpec()}
	foreign.Labels = map[string]string{"patterns.example.com/backup": b.Name}
	create(t, foreign)
	b.simulate("complete:1h")
	b.runNight(0, "ChildNotReady")
	b.simulate("fail")
	b.runNight(1, "ChildFailed")
	b.simulate("complete")
	b.runNight(2, "Reconciled")
	b.awaitJobs("by-hand", b.jobName(0), b.jobName(2))
	harness.Eventually(t, "the pod of the pruned Job is gone", func() error {
		var pods corev1.PodList
		harness.Must(t, live.List(t.Context(), &pods, client.InNamespace(b.Namespace), client.MatchingLabels{"job-name": b.jobName(1)}))
		return want(len(pods.Items), 0)
	})
}

func TestFailedJobKeepsTheTimer(t *testing.T) {
	t.Parallel()
	b := newBackups(t, 1)
	b.simulate("fail")
	b.runNight(0, "ChildFailed")
	b.stop()

	// With this backoff, only the timer can start a reconcile. It is short, because the clock stands just before midnight.
	b.clock.SetTime(b.midnight(1).Add(-50 * time.Millisecond))
	var runs atomic.Int64
	run(t.Context(), t, optionsFor(b.Namespace), nil, func(mgr ctrl.Manager) error {
		backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[ctrl.Request](time.Hour, time.Hour)
		return ctrl.NewControllerManagedBy(mgr).For(&api.Backup{}, builder.IgnoreOwnStatus).
			WithOptions(controller.Options{RateLimiter: backoff}).
			Complete(&patterns.BackupReconciler{Client: reconciles[*api.Backup]{mgr.GetClient(), &runs}, Clock: b.clock})
	})
	harness.Within(t, harness.Timeout, "the timer starts a reconcile", func() bool { return runs.Load() >= 2 })
	b.clock.SetTime(b.midnight(1))
	b.awaitJobs(b.jobName(1))
}

func TestFailedBackupStaysFailedWithoutItsJob(t *testing.T) {
	t.Parallel()
	b := newBackups(t, 5)
	b.runNight(0, "Reconciled")
	b.simulate("fail")
	b.runNight(1, "ChildFailed")
	failed := &batchv1.Job{ObjectMeta: named(b.Namespace, b.jobName(1))}
	harness.Must(t, live.Delete(t.Context(), failed, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	b.await("JobMissing")
	b.simulate("complete")
	b.runNight(2, "Reconciled")
}
