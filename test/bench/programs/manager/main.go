// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command manager is a manager with a controller for namespaces. It prints an empty report at its first reconcile, and exits.
package main

import (
	"context"
	"fmt"
	"os"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

type first struct{}

func (first) Reconcile(context.Context, ctrl.Request) (ctrl.Result, error) {
	fmt.Println("{}")
	os.Exit(0)
	return ctrl.Result{}, nil
}

func main() {
	ctrl.SetLogger(zap.New())
	scheme := runtime.NewScheme()
	err := corev1.AddToScheme(scheme)
	var mgr ctrl.Manager
	if err == nil {
		mgr, err = ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{Scheme: scheme, Metrics: metricsserver.Options{BindAddress: "0"}})
	}
	if err == nil {
		err = ctrl.NewControllerManagedBy(mgr).For(&corev1.Namespace{}).Complete(first{})
	}
	if err == nil {
		err = mgr.Start(ctrl.SetupSignalHandler())
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}
