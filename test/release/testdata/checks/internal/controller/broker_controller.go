// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"

	"example.com/shop/api/v1alpha1"
	"example.com/shop/internal/planted"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=brokers;brokers/status,verbs=get;list;watch;update

// BrokerReconciler is written like many operators from kubebuilder. It reports no condition Ready,
// and configures its pods once they are deployed. It only pretends to dial them.
type BrokerReconciler struct{ client.Client }

func (r *BrokerReconciler) SetupWithManager(mgr ctrl.Manager) error {
	if planted.Is("a second writer of the status") {
		err := ctrl.NewControllerManagedBy(mgr).Named("health").For(&v1alpha1.Broker{}).Complete(reconcile.AsReconciler(r.Client, health(*r)))
		if err != nil {
			return err
		}
	}
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Broker{}).Complete(r)
}

// health disagrees with BrokerReconciler about the reason of a condition.
type health struct{ client.Client }

func (h health) Reconcile(ctx context.Context, broker *v1alpha1.Broker) (ctrl.Result, error) {
	if apimeta.SetStatusCondition(&broker.Status.Conditions, metav1.Condition{Type: "Deployed", Status: "True", Reason: "Healthy"}) {
		return ctrl.Result{}, h.Status().Update(ctx, broker)
	}
	return ctrl.Result{}, nil
}

func (r *BrokerReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var broker v1alpha1.Broker
	if err := r.Get(ctx, req.NamespacedName, &broker); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	// This first reconcile succeeds, and its write starts the next.
	deployed := metav1.Condition{Type: "Deployed", Status: "True", Reason: "Deployed"}
	if apimeta.SetStatusCondition(&broker.Status.Conditions, deployed) {
		return ctrl.Result{}, r.Status().Update(ctx, &broker)
	}

	switch {
	case planted.Is("the pod refuses the connection"):
		return ctrl.Result{}, errors.New(`configure the pod "broker-0": connection refused`)
	case planted.Is("dial times out and is repeated at once"):
		time.Sleep(100 * time.Millisecond)
		return ctrl.Result{RequeueAfter: time.Millisecond}, nil
	case planted.Is("dial never ends"):
		<-ctx.Done()
	}
	return ctrl.Result{}, nil
}
