// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command operator is the typical operator that the benchmark measures. It reconciles Apps, the
// custom resource of package workload.
//
// The benchmark drives it by writing a number to its standard input. Once the operator has
// reconciled that many Apps and is idle, it reports what that cost.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

const (
	workers    = 4
	fieldOwner = "app-operator"
)

// These variables are overridden by files with build tags. The "project" tag adds what every
// generated project contains, and "slim" models a project from wherry new.
var (
	setUp     = setUpByHand            // registers the controller
	configure = func(*ctrl.Options) {} // changes the manager's options
	moreKinds runtime.SchemeBuilder    // is added to the scheme
	uncached  []client.Object          // kinds that are read from the server
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	r := &reconciler{}
	m := newMeter(r)
	clientCache := &client.CacheOptions{DisableFor: uncached}
	options := ctrl.Options{
		Scheme:  workload.Scheme(),
		Client:  client.Options{Cache: clientCache},
		Metrics: metricsserver.Options{BindAddress: "0"},
	}

	flag.StringVar(&r.style, "style", comparesFirst,
		fmt.Sprintf("%q, %q or %q", comparesFirst, createOrUpdate, apply))
	flag.StringVar(&m.profiles, "profiles", "",
		"write the profiles of each phase to `NAME`-N.cpu and NAME-N.heap, where N counts from 1")
	flag.Func("options", "client.CacheOptions as JSON", probe.Setter(clientCache))
	flag.Parse()

	configure(&options)
	if err := moreKinds.AddToScheme(options.Scheme); err != nil {
		return err
	}
	if err := m.startProfiles(); err != nil {
		return err
	}

	ctrl.SetLogger(zap.New())
	config := ctrl.GetConfigOrDie()
	config.UserAgent = fieldOwner
	config.Wrap(m.countRequests)
	mgr, err := ctrl.NewManager(config, options)
	if err != nil {
		return err
	}
	r.Client = mgr.GetClient()
	if err := setUp(mgr, r, m); err != nil {
		return err
	}

	ended := make(chan error, 2) // the first one ends the process
	go func() { ended <- mgr.Start(ctrl.SetupSignalHandler()) }()
	go func() { ended <- m.serve() }()
	return <-ended
}

// setUpByHand registers a controller with explicit watches. The meter wraps its reconciler.
func setUpByHand(mgr ctrl.Manager, _ *reconciler, m *meter) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&workload.App{}).
		Owns(&appsv1.Deployment{}).
		Owns(&corev1.Service{}).
		Owns(&corev1.ConfigMap{}).
		Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(appOf)).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Complete(m)
}

// appOf maps a pod to the App that its label names.
func appOf(_ context.Context, pod client.Object) []ctrl.Request {
	name, ok := pod.GetLabels()[workload.Instance]
	if !ok {
		return nil
	}
	return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: pod.GetNamespace(), Name: name}}}
}
