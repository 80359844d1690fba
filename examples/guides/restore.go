// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1" // replace with your API package
)

// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;list;watch;create;patch;delete

// RestoreOnce runs a Job that must not be repeated, and returns an error until it is complete.
// Because someone may delete the finished Job, it records the completion in the Site's Restored
// condition. Call it from the function that you pass to keep.Status, which stores that condition.
//
// A Site that is recreated without its status, as from git, runs the Job again if that is gone too.
func RestoreOnce(
	ctx context.Context, c client.Client, site *v1alpha1.Site, job *batchv1.Job,
) error {
	if meta.IsStatusConditionTrue(site.Status.Conditions, "Restored") {
		return nil
	}

	jobs := keep.Children{
		FieldOwner: "site-restore",
		Kinds:      []client.ObjectList{&batchv1.JobList{}},
	}
	// Unlike Apply, ApplyStages returns keep.Waiting until the Job is complete.
	stage := []client.Object{keep.With(job, keep.Once)}
	if err := jobs.ApplyStages(ctx, c, site, stage); err != nil {
		return err
	}

	meta.SetStatusCondition(&site.Status.Conditions, metav1.Condition{
		Type:   "Restored",
		Status: metav1.ConditionTrue,
		Reason: "JobComplete",
	})
	return nil
}
