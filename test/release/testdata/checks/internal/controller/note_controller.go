// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"

	"example.com/shop/api/v1alpha1"
	"example.com/shop/internal/planted"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=notes,verbs=get;list;watch
// +kubebuilder:rbac:groups=shop.example.com,resources=notes/status;notes/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;update

// NoteReconciler does not use package keep, and reports no observed generation.
type NoteReconciler struct{ client.Client }

func (r *NoteReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Note{}).Owns(&corev1.ConfigMap{}).Complete(r)
}

func (r *NoteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var note v1alpha1.Note
	if err := r.Get(ctx, req.NamespacedName, &note); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	child := &corev1.ConfigMap{ObjectMeta: ctrl.ObjectMeta{Namespace: note.Namespace, Name: note.Name}}
	createOrChange := controllerutil.CreateOrUpdate
	if planted.Is("patch that the role lacks") {
		createOrChange = controllerutil.CreateOrPatch
	}
	_, err := createOrChange(ctx, r.Client, child, func() error {
		child.Data = map[string]string{"text": note.Spec.Description}
		return ctrl.SetControllerReference(&note, child, r.Scheme())
	})
	if err != nil {
		return ctrl.Result{}, err
	}

	apimeta.SetStatusCondition(&note.Status.Conditions, metav1.Condition{Type: "Ready", Status: "True", Reason: "Written"})
	return ctrl.Result{}, r.Status().Update(ctx, &note)
}
