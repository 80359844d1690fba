// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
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
	"github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// operate runs the operator for a namespace until the test ends.
func operate(t *testing.T, namespace string) {
	options := ctrl.Options{Scheme: scheme, Metrics: server.Options{BindAddress: "0"}}
	options.Cache.DefaultNamespaces = map[string]cache.Config{namespace: {}}
	options.Controller.SkipNameValidation = new(true)
	mgr, err := ctrl.NewManager(cfg, options)
	harness.Must(t, err)
	harness.Must(t, reconciler.SetUp(mgr))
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
	harness.Eventually(t, "the Database is ready", func() error { return hasReason(t, db, "Reconciled") })
}

func TestLifeOfADatabase(t *testing.T) {
	t.Parallel()
	ctx, ns := t.Context(), newNamespace(t)
	harness.Must(t, merge(t, &corev1.Namespace{ObjectMeta: named("", ns)},
		`{"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"restricted"}}}`))
	operate(t, ns)
	db := shop(ns)
	db.Spec.Replicas = 5
	harness.Must(t, live.Create(ctx, db))
	waitUntilReady(t, db)
	password, pod := &corev1.Secret{ObjectMeta: named(ns, "shop-password")}, &corev1.Pod{ObjectMeta: named(ns, "shop-server-0")}
	if !read(t, password) || !read(t, pod) {
		t.Fatal("the password or the server's pod is missing")
	}
	firstPassword, firstPod := bytes.Clone(password.Data["password"]), pod.UID

	harness.Must(t, merge(t, db, `{"spec":{"storage":"2Gi","image":"shop:2","replicas":1,"maxReplicas":9}}`))
	waitUntilReady(t, db)
	data := &corev1.PersistentVolumeClaim{ObjectMeta: named(ns, dataName)}
	app := &appsv1.Deployment{ObjectMeta: named(ns, "shop-app")}
	if !read(t, pod) || pod.UID != firstPod {
		t.Error("the server's pod was replaced")
	}
	if !read(t, data) || data.Spec.Resources.Requests.Storage().String() != "2Gi" {
		t.Errorf("the claim asks for %v, want 2Gi", data.Spec.Resources.Requests)
	}
	if !read(t, app) || *app.Spec.Replicas != 5 || app.Spec.Template.Spec.Containers[0].Image != "shop:2" {
		t.Errorf("want 5 replicas of shop:2, got %v", &app.Spec)
	}
	var jobs batchv1.JobList
	harness.Must(t, live.List(ctx, &jobs, client.InNamespace(ns)))
	if len(jobs.Items) != 1 || jobs.Items[0].Spec.Template.Spec.Containers[0].Image != "shop:2" {
		t.Errorf("want only the migration of shop:2, got %v", jobs.Items)
	}

	harness.Must(t, merge(t, db, `{"metadata":{"annotations":{"`+reconciler.PausedAnnotation+`":"true"}}}`))
	harness.Must(t, live.Delete(ctx, db))
	harness.Within(t, harness.Timeout, "the Database is gone", func() bool { return !read(t, db) })
	if read(t, &rbacv1.ClusterRoleBinding{ObjectMeta: named("", "database:"+ns+":shop")}) || read(t, app) {
		t.Error("the binding or the application has outlived the Database")
	}
	again := shop(ns)
	again.Spec.Storage = db.Spec.Storage
	harness.Must(t, live.Create(ctx, again))
	waitUntilReady(t, again)
	if !read(t, password) || !bytes.Equal(password.Data["password"], firstPassword) {
		t.Error("the password has changed")
	}
}

// The new image must not run on tables that its migration has not brought up to date.
func TestFailedMigrationHoldsBackTheApplication(t *testing.T) {
	t.Parallel()
	ctx, ns := t.Context(), newNamespace(t)
	operate(t, ns)
	db := shop(ns)
	harness.Must(t, live.Create(ctx, db))
	waitUntilReady(t, db)

	harness.Must(t, merge(t, db, `{"spec":{"image":"Not An Image"}}`))
	job := &batchv1.Job{}
	harness.Eventually(t, "the migration runs", func() error {
		err := hasReason(t, db, "ChildNotReady")
		if err != nil {
			return err
		}
		_, err = fmt.Sscanf(db.Status.Conditions[0].Message, "Job %s is not ready", &job.Name)
		return err
	})
	job.ObjectMeta = metav1.ObjectMeta{Namespace: ns, Name: job.Name}
	harness.Must(t, merge(t, job, `{"spec":{"activeDeadlineSeconds":1}}`))
	harness.Eventually(t, "the migration has failed", func() error { return hasReason(t, db, "ChildFailed") })
	if message := db.Status.Conditions[0].Message; !strings.Contains(message, "deadline") {
		t.Errorf("the message %q does not name the cause", message)
	}
	app := &appsv1.Deployment{ObjectMeta: named(ns, "shop-app")}
	if !read(t, app) || app.Generation != 1 {
		t.Errorf("the application was deleted or changed: %v", app)
	}

	migrationsRunOneAtATime(t, db)
}

// migrationsRunOneAtATime changes the image of a Database that has a complete and a failed Job.
func migrationsRunOneAtATime(t *testing.T, db *reconciler.Database) {
	ctx, ns := t.Context(), db.Namespace
	awaitedJob := func(image string) (name string) {
		harness.Must(t, merge(t, db, `{"spec":{"image":"`+image+`"}}`))
		harness.Eventually(t, "a migration runs", func() error {
			if err := hasReason(t, db, "ChildNotReady"); err != nil {
				return err
			}
			_, err := fmt.Sscanf(db.Status.Conditions[0].Message, "Job %s is not ready", &name)
			return err
		})
		return name
	}

	first, second := awaitedJob("Bad Image 1"), awaitedJob("Bad Image 2") // such pods never start
	var jobs batchv1.JobList
	harness.Must(t, live.List(ctx, &jobs, client.InNamespace(ns)))
	if second != first || len(jobs.Items) != 3 {
		t.Fatalf("the Database waits for %s, and has %d Jobs; want %s and 3", second, len(jobs.Items), first)
	}

	harness.Must(t, merge(t, db, `{"spec":{"image":"shop:2"}}`))
	harness.Eventually(t, "the operator has seen the good image", func() error { return hasReason(t, db, "ChildNotReady") })
	stuck := &batchv1.Job{ObjectMeta: named(ns, first)}
	harness.Must(t, live.Delete(ctx, stuck, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	waitUntilReady(t, db)
}
