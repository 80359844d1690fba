// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// newManager returns a manager that listens on no ports. The controller and the HTTP handler share
// its cache.
func newManager(config *rest.Config) (manager.Manager, error) {
	noMetrics := metricsserver.Options{BindAddress: "0"}
	mgr, err := manager.New(config, manager.Options{Metrics: noMetrics})
	if err != nil {
		return nil, err
	}

	err = builder.ControllerManagedBy(mgr).
		For(&corev1.Pod{}).
		Complete(failureLogger{mgr.GetClient()})
	return mgr, err
}

// failureLogger logs the pods that have failed.
type failureLogger struct{ client.Reader }

// Reconcile logs the pod if it has failed. It runs whenever a pod changes, so the same pod can be
// logged more than once.
func (r failureLogger) Reconcile(
	ctx context.Context, req reconcile.Request,
) (reconcile.Result, error) {
	var pod corev1.Pod
	if err := r.Get(ctx, req.NamespacedName, &pod); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err) // a deleted pod needs no retry
	}

	// The logger in ctx already includes the pod's namespace and name.
	if pod.Status.Phase == corev1.PodFailed {
		log.FromContext(ctx).Info("A pod has failed", "reason", pod.Status.Reason)
	}
	return reconcile.Result{}, nil
}
