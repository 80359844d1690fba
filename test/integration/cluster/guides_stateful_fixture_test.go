// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// statefulFixture is a siteFixture for a Site with data. The Site has the image blog:1 and its
// Secret, and Jobs run until the test lets them end.
type statefulFixture struct{ *siteFixture }

func newStatefulFixture(t *testing.T) statefulFixture {
	f := statefulFixture{newSiteFixture(t)}
	f.changeSpec(`{"image":"blog:1"}`)
	create(t, f.login())
	f.grantRBACOf(f.site.Namespace, "children.go", "data.go", "stages.go")
	f.holdJobs()
	return f
}

// run starts an operator whose reconciler calls work.
func (f statefulFixture) run(work syncFunc) (stop func()) {
	return f.startOperator(f.restrictedOptions(f.site.Namespace), work)
}

func (f statefulFixture) changeSpec(fields string) {
	f.Helper()
	f.mergePatch(f.site, `{"spec":`+fields+`}`)
}

// finishJob lets a Job succeed, and waits until its status says so.
func (f statefulFixture) finishJob(job *batchv1.Job) {
	f.Helper()
	f.completeJob(job.Spec.Template.Spec.Containers[0].Image)
	f.awaitObject(job, "is complete", func() bool { return keep.Ready(job) == nil })
}

// nightlyJob gives the Site a Job that is no migration. Its pod has the Site's label, and mounts
// the named PVC.
func (f statefulFixture) nightlyJob(pvcName string) *batchv1.Job {
	f.Helper()
	job := &batchv1.Job{ObjectMeta: f.objectMeta("blog-nightly")}
	job.Spec.Template = template("nightly", nil)
	job.Spec.Template.Labels["site"] = "blog"
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	job.Spec.Template.Spec.Volumes = volumesOf(pvcName)
	harness.Must(f, ctrl.SetControllerReference(f.site, job, f.live.Scheme()))
	create(f.T, job)
	return job
}

func (f statefulFixture) servedImage() string {
	f.Helper()
	server := f.server()
	f.reload(server)
	return server.Spec.Template.Spec.Containers[0].Image
}

// These methods return the Site's objects with only their names and namespace set.

func (f statefulFixture) login() *corev1.Secret {
	return &corev1.Secret{ObjectMeta: f.objectMeta("login")}
}

func (f statefulFixture) server() *appsv1.Deployment {
	return &appsv1.Deployment{ObjectMeta: f.objectMeta("blog")}
}

func volumesOf(pvcName string) []corev1.Volume {
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: pvcName}
	return []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
}
