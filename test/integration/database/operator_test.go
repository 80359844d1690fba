// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"context"
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// startOperator runs the operator for a namespace until the test ends.
func startOperator(t *testing.T, namespace string) {
	startOperatorWith(t, namespace, reconciler.SetUp)
}

// startOperatorWith is startOperator with another function that adds the controller.
func startOperatorWith(t *testing.T, namespace string, setUp func(ctrl.Manager) error) {
	options := ctrl.Options{Scheme: scheme, Metrics: server.Options{BindAddress: "0"}}
	options.Cache.DefaultNamespaces = map[string]cache.Config{namespace: {}}
	options.Controller.SkipNameValidation = new(true)
	mgr, err := ctrl.NewManager(cfg, options)
	harness.Must(t, err)
	harness.Must(t, setUp(mgr))

	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	t.Cleanup(func() {
		stop()
		harness.Must(t, <-ended)
	})
}

func waitUntilReady(t *testing.T, db *reconciler.Database) {
	t.Helper()
	awaitReadyReason(t, db, "Reconciled")
}

// awaitReadyReason waits until the Ready condition has this reason for the current generation.
func awaitReadyReason(t *testing.T, db *reconciler.Database, reason string) {
	t.Helper()
	harness.Eventually(t, "the reason is "+reason, func() error { return checkReadyReason(t, db, reason) })
}

// awaitMigration waits until the Database reports that it is waiting for a Job. It returns a Job
// with only that name and namespace.
func awaitMigration(t *testing.T, db *reconciler.Database) *batchv1.Job {
	t.Helper()
	var name string
	harness.Eventually(t, "a migration runs", func() error {
		if err := checkReadyReason(t, db, "ChildNotReady"); err != nil {
			return err
		}
		_, err := fmt.Sscanf(db.Status.Conditions[0].Message, "Job %s is not ready", &name)
		return err
	})
	return &batchv1.Job{ObjectMeta: objectMeta(db.Namespace, name)}
}

// jobImages returns the image of each Job in a namespace.
func jobImages(t *testing.T, namespace string) (images []string) {
	t.Helper()
	var jobs batchv1.JobList
	harness.Must(t, live.List(t.Context(), &jobs, client.InNamespace(namespace)))
	for _, job := range jobs.Items {
		images = append(images, job.Spec.Template.Spec.Containers[0].Image)
	}
	return images
}

// A Database is created, changed, deleted and created again, under the strictest Pod Security
// level.
func TestLifeOfADatabase(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ctx, ns := t.Context(), createNamespace(t)
	harness.Must(t, mergePatch(t, &corev1.Namespace{ObjectMeta: objectMeta("", ns)},
		`{"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"restricted"}}}`))
	startOperator(t, ns)

	db := newDatabase(ns)
	db.Spec.Replicas = 5
	harness.Must(t, live.Create(ctx, db))
	waitUntilReady(t, db)
	password := &corev1.Secret{ObjectMeta: objectMeta(ns, "shop-password")}
	serverPod := &corev1.Pod{ObjectMeta: objectMeta(ns, "shop-server-0")}
	mustRead(t, password)
	mustRead(t, serverPod)
	firstPassword, firstPodUID := string(password.Data["password"]), serverPod.UID

	// The storage grows without a restart of the server. With maxReplicas, an autoscaler takes
	// over, so the application must not drop to one replica.
	harness.Must(t, mergePatch(t, db, `{"spec":{"storage":"2Gi","image":"shop:2","replicas":1,"maxReplicas":9}}`))
	waitUntilReady(t, db)
	data := &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(ns, dataPVCName)}
	app := &appsv1.Deployment{ObjectMeta: objectMeta(ns, "shop-app")}
	mustRead(t, serverPod)
	mustRead(t, data)
	mustRead(t, app)
	expect.Equal(t, "UID of the server's pod", serverPod.UID, firstPodUID)
	expect.Equal(t, "size of the PVC", data.Spec.Resources.Requests.Storage().String(), "2Gi")
	expect.Equal(t, "replicas of the application", *app.Spec.Replicas, 5)
	expect.Equal(t, "image of the application", app.Spec.Template.Spec.Containers[0].Image, "shop:2")
	expect.Equal(t, "remaining migrations", jobImages(t, ns), []string{"shop:2"})

	// Even a paused Database is cleaned up, including its cluster-scoped child.
	harness.Must(t, mergePatch(t, db, `{"metadata":{"annotations":{"`+reconciler.PausedAnnotation+`":"true"}}}`))
	harness.Must(t, live.Delete(ctx, db))
	harness.Within(t, harness.Timeout, "the Database is gone", func() bool { return !readIfExists(t, db) })
	binding := &rbacv1.ClusterRoleBinding{ObjectMeta: objectMeta("", "database:"+ns+":shop")}
	expect.Equal(t, "the ClusterRoleBinding exists", readIfExists(t, binding), false)
	expect.Equal(t, "the application exists", readIfExists(t, app), false)

	// A new Database of the same name gets the old password.
	again := newDatabase(ns)
	again.Spec.Storage = db.Spec.Storage
	harness.Must(t, live.Create(ctx, again))
	waitUntilReady(t, again)
	mustRead(t, password)
	expect.Equal(t, "password", string(password.Data["password"]), firstPassword)
}

// The new image must not run on tables that its migration has not brought up to date.
func TestFailedMigrationHoldsBackTheApplication(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ctx, ns := t.Context(), createNamespace(t)
	startOperator(t, ns)
	db := newDatabase(ns)
	harness.Must(t, live.Create(ctx, db))
	waitUntilReady(t, db)

	// A pod with an invalid image never starts, so a short deadline makes its Job fail.
	harness.Must(t, mergePatch(t, db, `{"spec":{"image":"Not An Image"}}`))
	job := awaitMigration(t, db)
	harness.Must(t, mergePatch(t, job, `{"spec":{"activeDeadlineSeconds":1}}`))

	awaitReadyReason(t, db, "ChildFailed")
	expect.Contains(t, "message", db.Status.Conditions[0].Message, "deadline")
	app := &appsv1.Deployment{ObjectMeta: objectMeta(ns, "shop-app")}
	mustRead(t, app)
	expect.Equal(t, "generation of the application", app.Generation, 1)

	migrationsRunOneAtATime(t, db)
}

// migrationsRunOneAtATime checks that a stuck migration holds back the next one until it is
// deleted. The Database must already have one complete and one failed Job.
func migrationsRunOneAtATime(t *testing.T, db *reconciler.Database) {
	harness.Must(t, mergePatch(t, db, `{"spec":{"image":"Bad Image 1"}}`))
	stuck := awaitMigration(t, db)

	harness.Must(t, mergePatch(t, db, `{"spec":{"image":"Bad Image 2"}}`))
	expect.Equal(t, "Job that the Database waits for", awaitMigration(t, db).Name, stuck.Name)
	if images := jobImages(t, db.Namespace); len(images) != 3 {
		t.Fatalf("got Jobs for %q, want only the complete, the failed and the stuck one", images)
	}

	harness.Must(t, mergePatch(t, db, `{"spec":{"image":"shop:2"}}`))
	awaitReadyReason(t, db, "ChildNotReady")
	background := client.PropagationPolicy(metav1.DeletePropagationBackground)
	harness.Must(t, live.Delete(t.Context(), stuck, background))
	waitUntilReady(t, db)
}
