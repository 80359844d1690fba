// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command replicaset runs the example's ReplicaSet controller and its webhooks for pods in the cluster of your kubeconfig. The
// cluster must not run another ReplicaSet controller; that of make run does not. README.md says what to try.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/examples/replicaset/reconciler"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/manager/signals"
)

func main() {
	ctx := signals.SetupSignalHandler()
	cfg, err := loadConfig()
	if err != nil {
		exit(err)
	}
	if cfg.shards > 0 {
		err = runShards(ctx, cfg)
	} else {
		err = run(ctx, cfg)
	}

	// A signal during the start cancels a request, which is no failure.
	interrupted := ctx.Err() != nil && errors.Is(err, context.Canceled)
	if err != nil && !interrupted {
		exit(err)
	}
}

// run creates the manager, adds the controller to it, and runs it until ctx ends.
func run(ctx context.Context, cfg *config) error {
	mgr, err := manager.New(cfg.rest, cfg.options) // also creates the cache, the client and the API reader
	if err != nil {
		return err
	}
	err = addController(mgr)
	if err != nil {
		return err
	}
	err = addProbes(mgr)
	if err != nil {
		return err
	}
	err = addWebhooks(mgr, mgr.GetClient(), cfg)
	if err != nil {
		return err
	}
	err = prepareCluster(ctx, mgr, cfg)
	if err != nil {
		return err
	}
	return mgr.Start(ctx) // fills the cache, and then calls Reconcile for each ReplicaSet and after each change
}

// addController gives the reconciler its clients, and registers it with the manager.
func addController(mgr manager.Manager) error {
	r := &reconciler.ReplicaSet{
		Client: mgr.GetClient(),    // reads from the cache, and writes to the API server
		Live:   mgr.GetAPIReader(), // reads from the API server
		Scheme: mgr.GetScheme(),
	}
	return r.SetupWithManager(mgr)
}

// addProbes adds the checks for /healthz and /readyz. The process is ready when its cache is filled.
func addProbes(mgr manager.Manager) error {
	return errors.Join(
		mgr.AddHealthzCheck("ping", healthz.Ping),
		mgr.AddReadyzCheck("replicasets", manager.CacheSyncedCheck(mgr, &appsv1.ReplicaSet{})),
		mgr.AddReadyzCheck("pods", manager.CacheSyncedCheck(mgr, &corev1.Pod{})),
	)
}

// exit prints err on one line, and ends the program.
func exit(err error) {
	fmt.Fprintln(os.Stderr, "replicaset: "+strings.ReplaceAll(err.Error(), "\n", "; "))
	os.Exit(1)
}
