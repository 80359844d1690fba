// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/predicate"

	"example.com/shop/api/v1alpha1"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=tasks;tasks/status,verbs=get;list;watch;update

// TaskReconciler does each Task once. Its predicate drops all events of a finished Task.
type TaskReconciler struct{ client.Client }

func (r *TaskReconciler) SetupWithManager(mgr ctrl.Manager) error {
	isUnfinished := predicate.NewPredicateFuncs(func(obj client.Object) bool {
		return !apimeta.IsStatusConditionTrue(obj.(*v1alpha1.Task).Status.Conditions, "Ready")
	})
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Task{}, builder.WithPredicates(isUnfinished)).Complete(r)
}

func (r *TaskReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var task v1alpha1.Task
	if err := r.Get(ctx, req.NamespacedName, &task); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	apimeta.SetStatusCondition(&task.Status.Conditions, metav1.Condition{Type: "Ready", Status: "True", Reason: "Finished"})
	return ctrl.Result{}, r.Status().Update(ctx, &task)
}
