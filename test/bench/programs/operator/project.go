// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build project

package main

import (
	_ "k8s.io/client-go/plugin/pkg/client/auth"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/metrics/filters"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

// This build has what a generated project has around its reconciler.
func init() {
	configure = func(o *ctrl.Options) {
		o.Metrics = metricsserver.Options{BindAddress: "127.0.0.1:0", SecureServing: true, FilterProvider: filters.WithAuthenticationAndAuthorization}
		o.HealthProbeBindAddress, o.WebhookServer = "127.0.0.1:0", webhook.NewServer(webhook.Options{})
	}
}
