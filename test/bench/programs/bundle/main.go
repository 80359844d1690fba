// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command bundle is an operator that copies one large ConfigMap, the bundle, into many namespaces.
//
// The benchmark drives it by writing a resourceVersion of the bundle to its standard input. Once
// the operator has copied that version and is idle, it reports its peak memory and its CPU time so
// far.
package main

import (
	"bufio"
	"context"
	"flag"
	"log"
	"os"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	options := ctrl.Options{
		Scheme:  workload.Scheme(),
		Metrics: metricsserver.Options{BindAddress: "0"},
	}
	uncached := flag.Bool("uncached", false, "read ConfigMaps from the API server")
	flag.Func("options", "cache.Options as JSON", probe.Setter(&options.Cache))
	flag.Parse()
	if *uncached {
		options.Client.Cache = &client.CacheOptions{DisableFor: []client.Object{&corev1.ConfigMap{}}}
	}

	ctrl.SetLogger(zap.New())
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
	if err != nil {
		return err
	}
	r := &reconciler{Client: mgr.GetClient()}
	if err := r.setUp(mgr); err != nil {
		return err
	}

	ended := make(chan error, 2) // the first one ends the process
	go func() { ended <- mgr.Start(ctrl.SetupSignalHandler()) }()
	go func() { ended <- serve(&r.progress) }()
	return <-ended
}

// serve answers each line of standard input with a report. It relies on the benchmark's timeout
// instead of setting its own.
func serve(p *progress) error {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		p.await(lines.Text())

		peak, err := probe.PeakMemory()
		if err != nil {
			return err
		}
		figures := probe.Figures{probe.Peak: peak / 1e6, probe.CPU: probe.CPUTime().Seconds()}
		if err := figures.Report(); err != nil {
			return err
		}
	}
	return lines.Err()
}

// reconciler copies an App's bundle. Its Reconcile method is in with_keep.go if the slim build tag
// is set, and in by_hand.go otherwise.
type reconciler struct {
	client.Client
	progress progress
}

// inputsOf returns an App's bundle and the namespaces that should receive a copy.
func (r *reconciler) inputsOf(ctx context.Context, app *workload.App) (*corev1.ConfigMap, []corev1.Namespace, error) {
	bundle := &corev1.ConfigMap{}
	if err := r.Get(ctx, client.ObjectKey{Namespace: app.Namespace, Name: workload.Bundle}, bundle); err != nil {
		return nil, nil, err
	}

	var namespaces corev1.NamespaceList
	if err := r.List(ctx, &namespaces, client.HasLabels{workload.WantsBundle}); err != nil {
		return nil, nil, err
	}
	return bundle, namespaces.Items, nil
}
