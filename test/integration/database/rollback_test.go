// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// If the pods of a new image fail after its migration, the user goes back to the old image. The
// old migration must not run again, because it could fail on the new tables and block the rollback.
func TestRollbackRunsNoMigration(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ns := createNamespace(t)
	startOperator(t, ns)
	db := newDatabase(ns)
	db.Spec.MaxReplicas = 3
	harness.Must(t, live.Create(t.Context(), db))
	waitUntilReady(t, db)
	firstMigration := jobUIDs(t, ns)["shop:1"]

	app := &appsv1.Deployment{ObjectMeta: objectMeta(ns, "shop-app")}
	setImageAndWait := func(image string) {
		harness.Must(t, mergePatch(t, db, `{"spec":{"image":"`+image+`"}}`))
		harness.Within(t, harness.Timeout, "the Deployment has "+image, func() bool {
			return readIfExists(t, app) && app.Spec.Template.Spec.Containers[0].Image == image
		})
	}
	const neverReady = `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready"}}}}}`
	harness.Must(t, mergePatch(t, app, neverReady))
	setImageAndWait("shop:2")

	setImageAndWait("shop:1")

	expect.Equal(t, "UID of the old image's migration", jobUIDs(t, ns)["shop:1"], firstMigration)

	// An unwanted autoscaler does not wait for the rollout, or it would fight over the replicas.
	harness.Must(t, mergePatch(t, db, `{"spec":{"maxReplicas":null}}`))
	harness.Within(t, harness.Timeout, "the autoscaler is pruned", func() bool {
		return !readIfExists(t, &autoscalingv2.HorizontalPodAutoscaler{ObjectMeta: objectMeta(ns, "shop-app")})
	})
}

// jobUIDs returns the UIDs of the Jobs in a namespace, by their images.
func jobUIDs(t *testing.T, namespace string) map[string]types.UID {
	var jobs batchv1.JobList
	harness.Must(t, live.List(t.Context(), &jobs, client.InNamespace(namespace)))

	uids := map[string]types.UID{}
	for _, job := range jobs.Items {
		uids[job.Spec.Template.Spec.Containers[0].Image] = job.UID
	}
	return uids
}
