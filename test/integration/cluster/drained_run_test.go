// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// backupChildren returns a ConfigMap named after the release, and a yearly CronJob that loads it.
func backupChildren(namespace, release string) []client.Object {
	settings := &corev1.ConfigMap{ObjectMeta: objectMeta(namespace, "settings-"+release)}
	pods := template("backup", map[string]string{simulate: "complete:1h"})
	pods.Spec.RestartPolicy = corev1.RestartPolicyNever
	pods.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{Name: settings.Name}}}

	backup := &batchv1.CronJob{ObjectMeta: objectMeta(namespace, "backup")}
	backup.Spec.Schedule, backup.Spec.ConcurrencyPolicy = "@yearly", batchv1.ForbidConcurrent
	backup.Spec.JobTemplate.Spec.Template = pods
	return []client.Object{settings, backup}
}

// A run that loses its pod creates the next one from its old template. Without the old ConfigMap, that
// pod would hang, and Forbid would block all later runs.
func TestRunOfACronJobSurvivesADrain(t *testing.T) {
	f := startReleases(t, backupChildren)
	backup := &batchv1.CronJob{ObjectMeta: f.objectMeta("backup")}
	oldSettings := &corev1.ConfigMap{ObjectMeta: f.objectMeta("settings-1")}
	awaitRunningPod := func(except string) (name string) {
		eventually(t, "a pod of the backup runs", func() error {
			all := pods(t, f.site.Namespace, "backup")
			for _, pod := range all {
				if name = pod.Name; name != except && pod.Status.Phase == corev1.PodRunning {
					return nil
				}
			}
			return fmt.Errorf("got the pods %+v", all)
		})
		return name
	}

	// Kubernetes starts a missed run at once.
	f.awaitReconciled(backup)
	missed := fmt.Appendf(nil, `{"status":{"lastScheduleTime":%q}}`, time.Now().AddDate(-2, 0, 0).Format(time.RFC3339))
	harness.Must(t, f.live.Status().Patch(t.Context(), backup, client.RawPatch(types.MergePatchType, missed)))
	first := awaitRunningPod("")
	f.awaitObject(backup, "is active", func() bool { return len(backup.Status.Active) > 0 })

	f.release("2")
	f.awaitReconciled(backup)
	f.require(f.exists(oldSettings), "the old ConfigMap exists during the run")
	f.awaitCondition("Ready", "not pruned while old pods may need them: ConfigMap settings-1")

	f.kubectl("delete pod " + first)
	second := awaitRunningPod(first)

	f.kubectl("annotate --overwrite pod " + second + " " + simulate + "=complete")
	f.awaitGone(oldSettings)
}
