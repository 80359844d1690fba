// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command gitea manages the organizations, teams and OAuth applications of a Gitea server. It shows
// related kinds, imports and a secret that is shown only once, which docs/providers.md explains.
//
// To try it on the API server that make run starts, put an access token with the scopes
// write:organization and write:user into the variable TOKEN, and run:
//
//	export KUBECONFIG=$PWD/.wherry/kubeconfig
//	kubectl create secret generic gitea --from-literal=token="$TOKEN"
//	kubectl apply -f examples/gitea/api/crds.yaml
//	kubectl apply -f examples/gitea/sample.yaml
//	go -C examples/gitea run . --provider-url=http://localhost:3000 --cluster-name=dev
package main

import (
	"errors"
	"flag"
	"log"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/examples/gitea/api"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// Gitea shows a new resource at once, so CreateWait only has to outlast a slow request.
var options = external.Options{CreateWait: time.Minute}

func main() {
	options.BindFlags(flag.CommandLine)
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// run starts the three controllers, and blocks until SIGINT or SIGTERM.
func run() error {
	ctrl.SetLogger(zap.New())

	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), api.AddToScheme(scheme)); err != nil {
		return err
	}

	// Don't cache Secrets, because the cache would load every Secret in the cluster.
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		Scheme:  scheme,
		Client:  client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}},
		Metrics: metricsserver.Options{BindAddress: "0"},
	})
	if err != nil {
		return err
	}

	if err := errors.Join(setUpOrganizations(mgr), setUpTeams(mgr), setUpApplications(mgr)); err != nil {
		return err
	}
	return mgr.Start(ctrl.SetupSignalHandler())
}
