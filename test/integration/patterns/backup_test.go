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
	"k8s.io/client-go/util/workqueue"
	clocktesting "k8s.io/utils/clock/testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// newNightlyBackup returns a Backup that runs a Job at each midnight. history is the number of
// finished Jobs to keep.
func newNightlyBackup(namespace string, history int) *api.Backup {
	return &api.Backup{
		ObjectMeta: objectMeta(namespace, "nightly"),
		Spec:       api.BackupSpec{Hours: 24, History: history, Job: simulatedJob("complete")},
	}
}

// backupFixture is a nightly Backup and its operator, which has a fake clock. Nights are numbered
// from 0.
type backupFixture struct {
	*api.Backup
	t             *testing.T
	clock         *clocktesting.FakeClock
	firstMidnight time.Time // of night 0, which is after the Backup's real creationTimestamp
	jobsCreated   atomic.Int64
	stopOperator  func()
}

// newBackupFixture creates the Backup and starts the operator. Its clock is at yesterday's noon.
func newBackupFixture(t *testing.T, history int) *backupFixture {
	harness.Need(t, harness.Cluster)
	today := time.Now().Truncate(day)
	b := &backupFixture{
		Backup:        newNightlyBackup(createNamespace(t), history),
		t:             t,
		firstMidnight: today.Add(2 * day),
	}
	b.clock = clocktesting.NewFakeClock(today.Add(-day / 2))
	create(t, b.Backup)
	b.startOperator()
	b.awaitReadyReason("Reconciled")
	return b
}

func (b *backupFixture) startOperator() {
	setUp := func(mgr ctrl.Manager) error {
		r := &patterns.BackupReconciler{Client: jobSimulator{mgr.GetClient()}, Clock: b.clock}
		return r.SetupWithManager(mgr)
	}
	observe := countRequests(&b.jobsCreated, http.MethodPost, "jobs")
	b.stopOperator = startManager(b.t.Context(), b.t, optionsFor(b.Namespace), observe, setUp)
}

// awaitReadyReason waits until the Backup's Ready condition has this reason.
func (b *backupFixture) awaitReadyReason(reason string) {
	b.t.Helper()
	awaitReadyReason(b.t, b.Backup, &b.Status.Conditions, reason)
}

func (b *backupFixture) midnight(night int) time.Time {
	return b.firstMidnight.Add(time.Duration(night) * day)
}

func (b *backupFixture) jobName(night int) string {
	return fmt.Sprint("nightly-", b.midnight(night).Unix())
}

// runNight moves the clock past a midnight. It waits until the status records that night's run,
// and the Ready condition has this reason.
func (b *backupFixture) runNight(night int, reason string) {
	b.t.Helper()
	b.clock.SetTime(b.midnight(night).Add(time.Minute))
	triggerReconcile(b.t, b.Backup)
	harness.Eventually(b.t, "the run is noted", func() error {
		harness.Must(b.t, reload(b.t, b.Backup))
		return checkEqual(b.Status.LastRun.UTC(), b.midnight(night).UTC())
	})
	b.awaitReadyReason(reason)
}

// awaitJobs waits until the namespace has exactly these Jobs.
func (b *backupFixture) awaitJobs(names ...string) {
	b.t.Helper()
	harness.Eventually(b.t, "the Jobs", func() error {
		var jobs batchv1.JobList
		harness.Must(b.t, live.List(b.t.Context(), &jobs, client.InNamespace(b.Namespace)))
		var got []string
		for _, job := range jobs.Items {
			got = append(got, job.Name)
		}
		return checkStrings(got, names)
	})
}

// setPodBehaviour sets what the simulated pods of later Jobs do, such as "fail" or "complete".
func (b *backupFixture) setPodBehaviour(what string) {
	const patch = `{"spec":{"job":{"args":[%q]}}}`
	mergePatch(b.t, b.Backup, fmt.Sprintf(patch, what))
	harness.Eventually(b.t, "the operator has the new spec", func() error {
		harness.Must(b.t, reload(b.t, b.Backup))
		return checkEqual(b.Status.ObservedGeneration, b.Generation)
	})
}

// The status records the last run, so even a restarted operator does not repeat a deleted Job.
func TestDeletedJobsDoNotRunAgain(t *testing.T) {
	t.Parallel()
	b := newBackupFixture(t, 5)
	b.awaitJobs() // nothing is due for the time before the creation
	b.runNight(0, "Reconciled")
	b.runNight(3, "Reconciled") // the nights between are not made up for
	b.awaitJobs(b.jobName(0), b.jobName(3))

	harness.Must(t, live.DeleteAllOf(t.Context(), &batchv1.Job{}, client.InNamespace(b.Namespace), inBackground))
	b.stopOperator()
	// Any change of the spec will do: its generation shows when the new process has reconciled.
	mergePatch(t, b.Backup, `{"spec":{"history":4}}`)
	b.startOperator()
	b.awaitReadyReason("Reconciled")
	b.awaitJobs()

	b.runNight(4, "Reconciled")
	b.awaitJobs(b.jobName(4))
	expect.Equal(t, "Jobs created in all", b.jobsCreated.Load(), 3)
}

// With a history of one, the older finished Job is pruned. A running Job stays, and so does one
// that only has the Backup's label.
func TestOnlyOwnFinishedJobsArePruned(t *testing.T) {
	t.Parallel()
	b := newBackupFixture(t, 1)
	foreign := &batchv1.Job{ObjectMeta: objectMeta(b.Namespace, "by-hand")}
	foreign.Spec.Template.Spec = podSpec()
	foreign.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	foreign.Labels = map[string]string{"patterns.example.com/backup": b.Name}
	create(t, foreign)

	b.setPodBehaviour("complete:1h") // still running when the test ends
	b.runNight(0, "ChildNotReady")
	b.setPodBehaviour("fail")
	b.runNight(1, "ChildFailed")
	b.setPodBehaviour("complete")
	b.runNight(2, "Reconciled")

	b.awaitJobs("by-hand", b.jobName(0), b.jobName(2))
	harness.Eventually(t, "the pod of the pruned Job is gone", func() error {
		var pods corev1.PodList
		ofPrunedJob := client.MatchingLabels{"job-name": b.jobName(1)}
		harness.Must(t, live.List(t.Context(), &pods, client.InNamespace(b.Namespace), ofPrunedJob))
		return checkEqual(len(pods.Items), 0)
	})
}

// A reconcile that reports a failed Job must still schedule the next night's run.
func TestFailedJobKeepsTheTimer(t *testing.T) {
	t.Parallel()
	b := newBackupFixture(t, 1)
	b.setPodBehaviour("fail")
	b.runNight(0, "ChildFailed")
	b.stopOperator()

	// With an hour of backoff, only the timer can start a second reconcile. The timer is short,
	// because the clock stands just before midnight.
	b.clock.SetTime(b.midnight(1).Add(-50 * time.Millisecond))
	var runs atomic.Int64
	startManager(t.Context(), t, optionsFor(b.Namespace), nil, func(mgr ctrl.Manager) error {
		backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[ctrl.Request](time.Hour, time.Hour)
		counter := reconcileCounter[*api.Backup]{Client: mgr.GetClient(), count: &runs}
		return ctrl.NewControllerManagedBy(mgr).For(&api.Backup{}, builder.IgnoreOwnStatus).
			WithOptions(controller.Options{RateLimiter: backoff}).
			Complete(&patterns.BackupReconciler{Client: counter, Clock: b.clock})
	})

	harness.Within(t, harness.Timeout, "the timer starts a reconcile", func() bool { return runs.Load() >= 2 })
	b.clock.SetTime(b.midnight(1))
	b.awaitJobs(b.jobName(1))
}

// Deleting a failed Job does not make the Backup ready. Only the next successful run does.
func TestFailedBackupStaysFailedWithoutItsJob(t *testing.T) {
	t.Parallel()
	b := newBackupFixture(t, 5)
	b.runNight(0, "Reconciled")
	b.setPodBehaviour("fail")
	b.runNight(1, "ChildFailed")

	failed := &batchv1.Job{ObjectMeta: objectMeta(b.Namespace, b.jobName(1))}
	harness.Must(t, live.Delete(t.Context(), failed, inBackground))
	b.awaitReadyReason("JobMissing")

	b.setPodBehaviour("complete")
	b.runNight(2, "Reconciled")
}
