// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build project

package main

import (
	"flag"

	_ "k8s.io/client-go/plugin/pkg/client/auth"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/metrics/filters"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

// The "project" build tag adds what a generated project contains besides its reconciler:
// authentication plugins, protected metrics, health probes and a webhook server.
func init() {
	certDir := flag.String("metrics-cert-path", "", "the `DIRECTORY` with tls.crt and tls.key for the metrics server")
	configure = func(o *ctrl.Options) {
		o.Metrics = metricsserver.Options{
			BindAddress:    "127.0.0.1:0",
			SecureServing:  true,
			CertDir:        *certDir,
			FilterProvider: filters.WithAuthenticationAndAuthorization,
		}
		o.HealthProbeBindAddress = "127.0.0.1:0"
		o.WebhookServer = webhook.NewServer(webhook.Options{})
	}
}
