// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"log"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// Export is a custom resource that runs a Job once.
type Export struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Status            ExportStatus `json:"status,omitzero"`
}

// ExportStatus has the fields that keep.Status sets.
type ExportStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// DeepCopyObject is generated in a project.
func (e *Export) DeepCopyObject() runtime.Object {
	clone := *e
	e.DeepCopyInto(&clone.ObjectMeta)
	clone.Status.Conditions = slices.Clone(e.Status.Conditions)
	return &clone
}

// exportReconciler reconciles Exports.
type exportReconciler struct{ client.Client }

func (r exportReconciler) Reconcile(
	ctx context.Context, req reconcile.Request,
) (reconcile.Result, error) {
	var export Export
	if err := r.Get(ctx, req.NamespacedName, &export); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}

	// Status turns the error of sync into conditions, and writes them.
	return keep.Status(ctx, r.Client, &export, r.sync)
}

func (r exportReconciler) sync(ctx context.Context, export *Export) (reconcile.Result, error) {
	job := &batchv1.Job{Namespace: export.Namespace, Name: export.Name}
	job.Spec.Template.Spec = corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever,
		Containers:    []corev1.Container{{Name: "export", Image: "exporter:1"}},
	}

	// Apply creates or updates the Job, and fills job with what is stored.
	children := keep.Children{
		FieldOwner: "export-controller",
		Kinds:      []client.ObjectList{&batchv1.JobList{}},
	}
	if err := children.Apply(ctx, r.Client, export, job); err != nil {
		return reconcile.Result{}, err
	}

	// The Export waits until its Job is complete.
	return reconcile.Result{}, keep.Ready(job)
}

// A reconciler applies a child, and reports in the status that it waits for the child.
func Example() {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, &Export{})
	utilruntime.Must(batchv1.AddToScheme(scheme))

	// An operator would use the manager's client, and a controller would call Reconcile.
	export := &Export{Namespace: "default", Name: "orders"}
	c := fake.NewClientBuilder().
		WithScheme(scheme).
		WithObjects(export).
		WithStatusSubresource(export).
		Build()

	ctx := context.Background()
	req := reconcile.Request{NamespacedName: client.ObjectKeyFromObject(export)}
	if _, err := (exportReconciler{c}).Reconcile(ctx, req); err != nil {
		log.Fatal(err)
	}

	if err := c.Get(ctx, req.NamespacedName, export); err != nil {
		log.Fatal(err)
	}
	for _, condition := range export.Status.Conditions {
		fmt.Printf("%s=%s %s\n", condition.Type, condition.Status, condition.Reason)
	}
	// Output:
	// Ready=False ChildNotReady
	// Reconciling=True ChildNotReady
}
