// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	clocktesting "k8s.io/utils/clock/testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// manifestsWithAJob has a manifest of each kind that runs a Job, with a place for spec.job.
var manifestsWithAJob = map[string]string{
	"Backup":  `{metadata: {name: one}, spec: {hours: 24, history: 1, job: %s}}`,
	"Restart": `{metadata: {name: one}, spec: {statefulSet: db, job: %s}}`,
}

// createWithJob creates an object of a kind from YAML, which can have fields that its type lacks.
func createWithJob(t *testing.T, namespace, kind, job string) error {
	obj := &unstructured.Unstructured{}
	harness.Must(t, yaml.Unmarshal(fmt.Appendf(nil, manifestsWithAJob[kind], job), &obj.Object))
	obj.SetGroupVersionKind(api.GroupVersion.WithKind(kind))
	obj.SetNamespace(namespace)
	return live.Create(t.Context(), obj)
}

// The operator creates Jobs with its own rights, so an object's author chooses only the image and
// its arguments, and no service account or volume.
func TestAuthorOfAJobChoosesOnlyImageAndArguments(t *testing.T) {
	t.Parallel()
	const job = `{image: example.com/main, args: [complete], template: {spec: {
    restartPolicy: Never, serviceAccountName: other, containers: [{name: main, image: other}],
    volumes: [{name: login, secret: {secretName: login}}]}}}`

	for kind := range manifestsWithAJob {
		t.Run(kind, func(t *testing.T) {
			namespace := createNamespace(t)
			harness.Must(t, createWithJob(t, namespace, kind, job))

			pod := awaitPodSpecOfJob(t, namespace)

			expect.Equal(t, "service account", pod.ServiceAccountName, "")
			expect.Equal(t, "automountServiceAccountToken", pod.AutomountServiceAccountToken, new(false))
			expect.Equal(t, "volumes", len(pod.Volumes), 0)
			expect.Equal(t, "image", pod.Containers[0].Image, "example.com/main")
			expect.Equal(t, "arguments", pod.Containers[0].Args, []string{"complete"})
		})
	}
}

// awaitPodSpecOfJob runs both reconcilers until the namespace has a Job.
func awaitPodSpecOfJob(t *testing.T, namespace string) corev1.PodSpec {
	now := clocktesting.NewFakeClock(time.Now().Add(2 * day)) // a Backup is due
	startRestartOperator(t, namespace, now)
	startManager(t.Context(), t, optionsFor(namespace), nil, func(mgr ctrl.Manager) error {
		return (&patterns.BackupReconciler{Client: mgr.GetClient(), Clock: now}).SetupWithManager(mgr)
	})

	var jobs batchv1.JobList
	harness.Eventually(t, "the number of Jobs", func() error {
		harness.Must(t, live.List(t.Context(), &jobs, client.InNamespace(namespace)))
		return checkEqual(len(jobs.Items), 1)
	})
	return jobs.Items[0].Spec.Template.Spec
}

// A Job that can never run is rejected when the object is created, and not when the Job is due.
func TestJobWithoutAnImageIsRejected(t *testing.T) {
	t.Parallel()
	for kind := range manifestsWithAJob {
		for _, job := range []string{`{args: [complete]}`, `{image: ""}`} {
			if err := createWithJob(t, createNamespace(t), kind, job); !apierrors.IsInvalid(err) {
				t.Errorf("%s with the job %s: got error %v, want Invalid", kind, job, err)
			}
		}
	}
}
