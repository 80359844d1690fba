// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"errors"
	"log"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/config"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/manager/metrics/filters"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/manager/signals"
)

// In a cluster, a manager needs leader election, probes and protected metrics.
func Example_production() {
	if err := runInCluster(signals.SetupSignalHandler(), config.GetConfigOrDie()); err != nil {
		log.Fatal(err)
	}
}

func runInCluster(ctx context.Context, config *rest.Config) error {
	mgr, err := manager.New(config, manager.Options{
		LeaderElection:                true,
		LeaderElectionID:              "backup-operator",
		LeaderElectionReleaseOnCancel: true,
		HealthProbeBindAddress:        ":8081",
		Metrics: metricsserver.Options{
			BindAddress:    ":8443",
			SecureServing:  true,
			FilterProvider: filters.WithAuthenticationAndAuthorization,
		},
	})
	if err != nil {
		return err
	}
	// Add your controllers here.
	if err := errors.Join(
		mgr.AddHealthzCheck("ping", healthz.Ping),
		mgr.AddReadyzCheck("cache", manager.CacheSyncedCheck(mgr, &corev1.ConfigMap{})),
	); err != nil {
		return err
	}
	return mgr.Start(ctx)
}
