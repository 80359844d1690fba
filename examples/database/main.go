// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command database is an operator for an application with a PostgreSQL database. It shows how
// package keep treats children that hold data, or that must be created in order.
//
// Run this in the example's directory, with a test cluster in your kubeconfig:
//
//	kubectl apply -f crd.yaml
//	go run . &
//	kubectl apply -f sample.yaml
package main

import (
	"fmt"
	"os"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/manager/metrics/server"
)

func main() {
	ctrl.SetLogger(zap.New())
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "database:", err)
		os.Exit(1)
	}
}

// run starts a manager with the Database controller, and blocks until SIGINT or SIGTERM.
func run() error {
	scheme, err := reconciler.NewScheme()
	if err != nil {
		return err
	}

	// GetConfig finds the cluster in your kubeconfig, or uses the pod's ServiceAccount.
	config, err := ctrl.GetConfig()
	if err != nil {
		return err
	}

	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme:  scheme,
		Metrics: server.Options{BindAddress: "0"}, // "0" turns the metrics endpoint off
	})
	if err != nil {
		return err
	}
	if err := reconciler.SetUp(mgr); err != nil {
		return err
	}

	return mgr.Start(ctrl.SetupSignalHandler())
}
