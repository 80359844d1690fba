// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests check which Jobs a Database takes for its migrations.

const (
	// invalidImage keeps a migration unfinished, because its pod never starts.
	invalidImage = "Not An Image"

	removeMigrationLabel = `{"metadata":{"labels":{"data.example.com/migrates":null}}}`
)

// createReadyDatabase creates a Database with the image shop:1, and waits until it is ready.
func createReadyDatabase(t *testing.T, namespace, name string) *reconciler.Database {
	t.Helper()
	db := newDatabase(namespace)
	db.Name = name
	harness.Must(t, live.Create(t.Context(), db))
	waitUntilReady(t, db)
	return db
}

func setImage(t *testing.T, db *reconciler.Database, image string) {
	t.Helper()
	harness.Must(t, mergePatch(t, db, fmt.Sprintf(`{"spec":{"image":%q}}`, image)))
}

// startEndlessMigration gives db an image whose migration never ends, and returns that Job.
func startEndlessMigration(t *testing.T, db *reconciler.Database) *batchv1.Job {
	t.Helper()
	setImage(t, db, invalidImage)
	job := awaitMigration(t, db)
	mustRead(t, job)
	return job
}

// nightlyJob returns a Job that is no migration.
func nightlyJob(namespace string) *batchv1.Job {
	return &batchv1.Job{
		ObjectMeta: objectMeta(namespace, "nightly"),
		Spec: batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever,
			Containers:    []corev1.Container{{Name: "backup", Image: "backup:1"}},
		}}},
	}
}

func awaitCompletion(t *testing.T, job *batchv1.Job) {
	t.Helper()
	harness.Within(t, harness.Timeout, job.Name+" is complete", func() bool {
		mustRead(t, job)
		return job.Status.CompletionTime != nil
	})
}

// Another Job of the same owner, such as a nightly backup, neither holds back a migration while it
// runs, nor is pruned when it has completed.
func TestNightlyJobIsNeitherAwaitedNorDeleted(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ns := createNamespace(t)
	startOperator(t, ns)
	db := createReadyDatabase(t, ns, "shop")
	nightly := nightlyJob(ns)
	nightly.Spec.Template.Annotations = map[string]string{"wherry.dev/simulate": "complete:1h"}
	harness.Must(t, ctrl.SetControllerReference(db, nightly, scheme))
	harness.Must(t, live.Create(t.Context(), nightly))

	setImage(t, db, "shop:2")
	waitUntilReady(t, db)

	pod := awaitPodOf(t, nightly)
	harness.Must(t, mergePatch(t, pod, `{"metadata":{"annotations":{"wherry.dev/simulate":"complete"}}}`))
	awaitCompletion(t, nightly)
	setImage(t, db, "shop:3")
	waitUntilReady(t, db)

	// The migrations of the earlier images are pruned.
	expect.Equal(t, "images of the remaining Jobs", jobImages(t, ns), []string{"backup:1", "shop:3"})
}

func awaitPodOf(t *testing.T, job *batchv1.Job) *corev1.Pod {
	t.Helper()
	var pods corev1.PodList
	ofJob := client.MatchingLabels{batchv1.JobNameLabel: job.Name}
	harness.Within(t, harness.Timeout, job.Name+" has a pod", func() bool {
		harness.Must(t, live.List(t.Context(), &pods, client.InNamespace(job.Namespace), ofJob))
		return len(pods.Items) > 0
	})
	return &pods.Items[0]
}

// countingManager counts the reconciles of one Database, each of which begins by reading it.
type countingManager struct {
	ctrl.Manager
	name       string
	reconciles *atomic.Int64
}

func (m countingManager) GetClient() client.Client {
	return countingClient{Client: m.Manager.GetClient(), name: m.name, reads: m.reconciles}
}

// countingClient counts the reads of one Database.
type countingClient struct {
	client.Client
	name  string
	reads *atomic.Int64
}

func (c countingClient) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if _, isDatabase := obj.(*reconciler.Database); isDatabase && key.Name == c.name {
		c.reads.Add(1)
	}
	return c.Client.Get(ctx, key, obj, opts...)
}

// Neither an unrelated Job nor the migration of a neighbour reconciles a Database.
func TestJobsOfOthersStartNoReconcile(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ns := createNamespace(t)
	var reconciles atomic.Int64
	startOperatorWith(t, ns, func(mgr ctrl.Manager) error {
		return reconciler.SetUp(countingManager{Manager: mgr, name: "bystander", reconciles: &reconciles})
	})
	createReadyDatabase(t, ns, "bystander")
	// The last events of the bystander's own creation are handled while the neighbour starts.
	neighbour := createReadyDatabase(t, ns, "neighbour")
	expect.Equal(t, "the bystander's creation was counted", reconciles.Swap(0) > 0, true)

	unrelated := nightlyJob(ns)
	harness.Must(t, live.Create(t.Context(), unrelated))
	awaitCompletion(t, unrelated)
	// Once this migration is done, the operator has received the earlier events of Jobs too.
	setImage(t, neighbour, "shop:2")
	waitUntilReady(t, neighbour)

	expect.Equal(t, "reconciles of the bystander", reconciles.Load(), 0)
}

// A running migration is neither pruned nor overtaken when the image changes again.
func TestRunningMigrationIsAwaited(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	for name, test := range map[string]struct {
		database, nextImage string
	}{
		"rollback":     {database: "shop", nextImage: "shop:1"},
		"longest name": {database: strings.Repeat("a", 40), nextImage: "shop:2"},
	} {
		t.Run(name, func(t *testing.T) {
			ns := createNamespace(t)
			startOperator(t, ns)
			db := createReadyDatabase(t, ns, test.database)
			running := startEndlessMigration(t, db)

			setImage(t, db, test.nextImage)

			expect.Equal(t, "Job that the Database waits for", awaitMigration(t, db).Name, running.Name)
			jobs := jobUIDs(t, ns)
			expect.Equal(t, "UID of the running migration", jobs[invalidImage], running.UID)
			expect.Equal(t, "number of Jobs", len(jobs), 2) // the complete one and the running one
		})
	}
}

// A restore gives the Database a new UID, and can rewrite the owner references to match. An
// unfinished migration from the backup must still hold back the next one.
func TestRestoredMigrationIsAwaited(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	oldNamespace, ns := createNamespace(t), createNamespace(t)
	startOperator(t, oldNamespace)
	original := startEndlessMigration(t, createReadyDatabase(t, oldNamespace, "shop"))

	db := newDatabase(ns)
	db.Spec.Image = "shop:2"
	harness.Must(t, live.Create(t.Context(), db))
	restored := &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: original.Name, Labels: original.Labels, Annotations: original.Annotations},
		Spec:       batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: original.Spec.Template.Spec}},
	}
	harness.Must(t, ctrl.SetControllerReference(db, restored, scheme))
	harness.Must(t, live.Create(t.Context(), restored))
	startOperator(t, ns)

	expect.Equal(t, "Job that the Database waits for", awaitMigration(t, db).Name, restored.Name)
	expect.Equal(t, "images of the Jobs", jobImages(t, ns), []string{invalidImage})
}

// The migrations of Wherry 0.21.0's example have no label. Such a Job must not run again while its
// image is the current one, and must be pruned afterwards.
func TestUnlabelledMigrationDoesNotRunAgain(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ns := createNamespace(t)
	startOperator(t, ns)
	db := createReadyDatabase(t, ns, "shop")
	var jobs batchv1.JobList
	harness.Must(t, live.List(t.Context(), &jobs, client.InNamespace(ns)))
	old := &jobs.Items[0]
	harness.Must(t, mergePatch(t, old, removeMigrationLabel))

	harness.Must(t, mergePatch(t, db, `{"spec":{"replicas":2}}`))
	waitUntilReady(t, db)
	expect.Equal(t, "UID of the current migration", jobUIDs(t, ns)["shop:1"], old.UID)

	setImage(t, db, "shop:2")
	waitUntilReady(t, db)
	expect.Equal(t, "images of the remaining Jobs", jobImages(t, ns), []string{"shop:2"})
}

// An unlabelled migration that is still running holds back the rollout of its own image.
func TestRunningMigrationWithoutLabelIsAwaited(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ns := createNamespace(t)
	startOperator(t, ns)
	db := createReadyDatabase(t, ns, "shop")
	running := startEndlessMigration(t, db)
	harness.Must(t, mergePatch(t, running, removeMigrationLabel))

	harness.Must(t, mergePatch(t, db, `{"spec":{"replicas":2}}`))
	expect.Equal(t, "Job that holds back its own image", awaitMigration(t, db).Name, running.Name)
	app := &appsv1.Deployment{ObjectMeta: objectMeta(ns, "shop-app")}
	mustRead(t, app)
	expect.Equal(t, "image of the application", app.Spec.Template.Spec.Containers[0].Image, "shop:1")
}
