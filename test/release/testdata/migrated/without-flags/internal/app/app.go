// Package app runs the operator without any flags. Its election is always on.
package app

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"

	"example.org/memo/internal/controller"
	webhookv1 "example.org/memo/internal/webhook/v1"
)

// Run runs the operator until it gets a signal.
func Run(config *rest.Config, scheme *runtime.Scheme) error {
	ctrl.SetLogger(zap.New())

	// No machine has this address, so a server that keeps it cannot start.
	const host = "192.0.2.1"
	mgr, err := manager.New(config, manager.Options{
		Scheme:                 scheme,
		Metrics:                metricsserver.Options{BindAddress: host + ":8080"},
		HealthProbeBindAddress: host + ":8081",
		PprofBindAddress:       host + ":6060",
		WebhookServer:          webhook.NewServer(webhook.Options{Host: host}),
		LeaderElection:         true,
		LeaderElectionID:       "memo",
	})
	if err != nil {
		return err
	}

	if err := (&controller.MemoReconciler{Client: mgr.GetClient(), Scheme: scheme}).SetupWithManager(mgr); err != nil {
		return err
	}
	if err := webhookv1.SetupMemoWebhookWithManager(mgr); err != nil {
		return err
	}
	return mgr.Start(ctrl.SetupSignalHandler())
}
