// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"flag"
	"os"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/webhook/local"
)

// config holds everything that the operator reads from its flags and the kubeconfig.
type config struct {
	*settings // the values of the flags

	rest    *rest.Config // how to reach the API server
	options ctrl.Options // for the manager

	// localWebhooks points an API server on this machine at the webhooks. It is nil if that is not
	// needed.
	localWebhooks *local.Webhooks
}

// loadConfig reads the flags and the kubeconfig, and sets up logging.
func loadConfig() (*config, error) {
	set, err := newSettings(flag.CommandLine, os.Args[1:])
	if err != nil {
		return nil, err
	}
	ctrl.SetLogger(zap.New(zap.UseFlagOptions(&set.logs)))

	cfg := &config{settings: set, options: set.manager()}
	cfg.rest, err = ctrl.GetConfig()
	if err != nil {
		return nil, err
	}

	cfg.options.Scheme, err = newScheme()
	if err != nil {
		return nil, err
	}

	// How the webhooks are served depends on whether the API server runs on this machine.
	cfg.options.WebhookServer, cfg.localWebhooks, err = set.webhooks(cfg.rest.Host)
	return cfg, err
}

// newScheme returns a scheme with the API groups that this operator uses. A client can read and
// write only the Go types that are in its scheme.
func newScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	return scheme, errors.Join(
		admissionregistrationv1.AddToScheme(scheme),
		appsv1.AddToScheme(scheme),
		coordinationv1.AddToScheme(scheme),
		corev1.AddToScheme(scheme),
	)
}
