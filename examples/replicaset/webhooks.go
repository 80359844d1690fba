// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/replicaset/podwebhook"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/webhook"
)

// certificateMargin makes a replica report that it is not ready once its webhook certificate is
// this close to expiring.
const certificateMargin = time.Hour

// addWebhooks registers the pod webhooks and their readiness checks, unless webhooks are disabled.
// The webhooks use replicaSets to look up a pod's ReplicaSet.
func addWebhooks(mgr manager.Manager, replicaSets client.Reader, cfg *config) error {
	server := cfg.options.WebhookServer
	if server == nil {
		return nil
	}

	err := (&podwebhook.Pod{Reader: replicaSets}).SetupWithManager(mgr)
	if err != nil {
		return err
	}

	// A Service routes requests only to ready replicas, so report ready only while the webhook server
	// is listening and has a valid certificate.
	errs := []error{mgr.AddReadyzCheck("webhooks", server.StartedChecker())}
	if own, ok := server.(*webhook.DefaultServer); ok {
		certificateIsValid := own.CertificateChecker(certificateMargin)
		errs = append(errs, mgr.AddReadyzCheck("webhook-certificate", certificateIsValid))
	}

	// An API server on this machine can't reach the webhooks through a Service, so give it their local
	// address.
	if cfg.localWebhooks != nil {
		cfg.localWebhooks.Client = mgr.GetClient()
		errs = append(errs, mgr.Add(cfg.localWebhooks))
	}

	return errors.Join(errs...)
}
