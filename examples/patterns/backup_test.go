// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// daily returns the Backup "web", which runs at each midnight and keeps one Job.
func daily() *api.Backup {
	return &api.Backup{ObjectMeta: named("web"), Spec: api.BackupSpec{Hours: 24, History: 1}}
}

// job returns a Job of the Backup "web", with one condition that is true.
func job(name string, condition batchv1.JobConditionType) *batchv1.Job {
	job := &batchv1.Job{ObjectMeta: named(name)}
	job.Status.Conditions = []batchv1.JobCondition{{Type: condition, Status: corev1.ConditionTrue}}
	return ownedBy(labelled(job, backupLabel, "web"), "web")
}

// In each case it is noon, and the status does not show the run of last midnight yet.
func TestBackupRunsOnceAndPrunesOnlyFinishedJobs(t *testing.T) {
	const complete = batchv1.JobComplete
	today := fmt.Sprint("web-", noon.Add(-12*time.Hour).Unix()) // the name of that run's Job
	notFailed := job("web-05", batchv1.JobFailed)
	notFailed.Status.Conditions[0].Status = corev1.ConditionFalse

	for name, c := range map[string]struct {
		jobs   objects
		writes []string
		reason string
	}{
		"the status was lost": {
			jobs:   objects{job(today, complete)},
			reason: "Reconciled",
		},
		"the name is taken": {
			jobs:   objects{ownedBy(job(today, complete), "another")},
			writes: []string{"create " + today},
			reason: "Retrying",
		},
		"old Jobs": {
			jobs: objects{
				job("web-01", batchv1.JobSuspended),
				job("web-02", complete),
				beingDeleted(job("web-03", complete)),
				elsewhere(job("web-04", complete)),
				notFailed,
				ownedBy(job("web-06", complete), "another"),
				job("web-07", batchv1.JobFailed),
			},
			writes: []string{"create " + today, "delete web-02", "delete web-07"},
			reason: "ChildNotReady",
		},
	} {
		t.Run(name, func(t *testing.T) {
			backup := daily()
			w := newWorld(t, append(c.jobs, backup)...)

			result, err := (&BackupReconciler{w, atNoon}).sync(t.Context(), backup)

			_, reason, _ := keep.StateOf(err)
			wantEqual(t, "the reason", reason, c.reason)
			wantEqual(t, "the writes", w.writes, c.writes)
			wantEqual(t, "the timer", result.RequeueAfter, 12*time.Hour)
			wantEqual(t, "no run is noted", backup.Status.LastRun.IsZero(), reason == "Retrying")

			// The Job must have no TTL, or it could vanish with its result.
			var stored batchv1.Job
			must(t, w.Get(t.Context(), client.ObjectKey{Namespace: "a", Name: today}, &stored))
			wantEqual(t, "the TTL", stored.Spec.TTLSecondsAfterFinished, nil)
		})
	}
}

// The cache can still list Jobs that are already deleted. Their NotFound must not stop the pruning.
func TestPruningGoesOnAfterAJobThatIsGone(t *testing.T) {
	w := newWorld(t)
	gone := []batchv1.Job{*job("1", batchv1.JobFailed), *job("2", batchv1.JobFailed)}

	must(t, (&BackupReconciler{w, atNoon}).prune(t.Context(), gone, 0))

	wantEqual(t, "the writes", w.writes, []string{"delete 1", "delete 2"})
}

// Yesterday's Job has ended while the operator was down. Its result must be recorded before today's
// run replaces it, and must not hold that run up.
func TestResultDuringAnOutageIsRecorded(t *testing.T) {
	yesterday, today := noon.Add(-36*time.Hour), noon.Add(-12*time.Hour)

	for result, wantLastSuccess := range map[batchv1.JobConditionType]time.Time{
		batchv1.JobComplete: yesterday,
		batchv1.JobFailed:   {},
	} {
		t.Run(string(result), func(t *testing.T) {
			backup := daily()
			backup.Status.LastRun.Time = yesterday
			w := newWorld(t, backup, job(jobName(backup, yesterday), result))

			_, err := (&BackupReconciler{w, atNoon}).sync(t.Context(), backup)

			_, reason, _ := keep.StateOf(err)
			wantEqual(t, "the reason", reason, "ChildNotReady")
			wantEqual(t, "the last run", backup.Status.LastRun.Time, today)
			wantEqual(t, "the last success", backup.Status.LastSuccess.Time, wantLastSuccess)
		})
	}
}
