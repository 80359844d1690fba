// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"

	"example.com/shop/api/v1alpha1"
	"example.com/shop/internal/planted"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=gateways;gateways/status;gateways/finalizers,verbs=get;list;watch;patch;update
// +kubebuilder:rbac:groups="",resources=services;serviceaccounts;limitranges,verbs=get;list;watch;create;patch;delete

// GatewayReconciler builds one child from each optional field. Each planted mistake is a wrong or
// missing default.
type GatewayReconciler struct{ client.Client }

func (r *GatewayReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Gateway{}, builder.IgnoreOwnStatus).TrackReads().Complete(r)
}

func (r *GatewayReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var obj v1alpha1.Gateway
	if err := r.Get(ctx, req.NamespacedName, &obj); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	switch {
	case planted.Is("no default name, without keep.Status"):
		return r.syncWithOwnStatus(ctx, &obj)
	case planted.Is("a slow poll needs cpu"):
		return keep.Status(ctx, r.Client, &obj, pollGateway)
	}
	return keep.Status(ctx, r.Client, &obj, r.sync)
}

// syncWithOwnStatus reports an error only by returning it.
func (r *GatewayReconciler) syncWithOwnStatus(ctx context.Context, obj *v1alpha1.Gateway) (ctrl.Result, error) {
	if _, err := r.sync(ctx, obj); err != nil {
		return ctrl.Result{}, err
	}

	ready := metav1.Condition{Type: "Ready", Status: "True", Reason: "Applied", ObservedGeneration: obj.Generation}
	if apimeta.SetStatusCondition(&obj.Status.Conditions, ready) {
		return ctrl.Result{}, r.Status().Update(ctx, obj)
	}
	return ctrl.Result{}, nil
}

// pollGateway pretends to ask an outside system. With over 20 Gateways, the worker is never idle.
func pollGateway(_ context.Context, obj *v1alpha1.Gateway) (ctrl.Result, error) {
	time.Sleep(50 * time.Millisecond)
	_ = obj.Spec.CPU[0]
	return ctrl.Result{RequeueAfter: time.Second}, nil
}

func (r *GatewayReconciler) sync(ctx context.Context, obj *v1alpha1.Gateway) (ctrl.Result, error) {
	service, account, limits := gatewayService(obj), gatewayAccount(obj), gatewayLimits(obj)

	// Operators without package keep send such requests, and get other errors.
	if planted.Is("no default name, without keep") {
		if err := r.Patch(ctx, account.DeepCopy(), client.Merge); client.IgnoreNotFound(err) != nil {
			return ctrl.Result{}, err
		}
	}
	if planted.Is("no default cpu, without keep") && obj.Spec.CPU == "" {
		return ctrl.Result{}, r.Create(ctx, limits)
	}

	children := keep.Children{
		FieldOwner: "gateway",
		Kinds:      []client.ObjectList{&corev1.ServiceList{}, &corev1.ServiceAccountList{}, &corev1.LimitRangeList{}},
	}
	return ctrl.Result{}, children.Apply(ctx, r.Client, obj, service, account, limits)
}

func gatewayService(obj *v1alpha1.Gateway) *corev1.Service {
	const httpPort = 80
	adminPort := cmp.Or(obj.Spec.AdminPort, 8081)
	if planted.Is("default adminPort is the HTTP port") {
		adminPort = cmp.Or(obj.Spec.AdminPort, httpPort)
	}

	service := &corev1.Service{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name}}
	service.Spec.Ports = []corev1.ServicePort{{Name: "http", Port: httpPort}, {Name: "admin", Port: adminPort}}
	return service
}

func gatewayAccount(obj *v1alpha1.Gateway) *corev1.ServiceAccount {
	name := cmp.Or(obj.Spec.AccountName, obj.Name)
	if planted.Is("no default name") || planted.Is("no default name, without keep.Status") || planted.Is("no default name, without keep") {
		name = obj.Spec.AccountName
	}
	return &corev1.ServiceAccount{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: name}}
}

// gatewayLimits returns an unstructured object, because a typed one cannot hold an empty quantity.
func gatewayLimits(obj *v1alpha1.Gateway) *unstructured.Unstructured {
	cpu := cmp.Or(obj.Spec.CPU, "1")
	if planted.Is("no default cpu") || planted.Is("no default cpu, without keep") {
		cpu = obj.Spec.CPU
	}

	limit := map[string]any{"type": "Container", "defaultRequest": map[string]any{"cpu": cpu}}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1",
		"kind":       "LimitRange",
		"metadata":   map[string]any{"namespace": obj.Namespace, "name": obj.Name},
		"spec":       map[string]any{"limits": []any{limit}},
	}}
}
