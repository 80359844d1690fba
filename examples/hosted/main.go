// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command hosted is an operator for resources outside the cluster: for each Database object, it
// manages a database at a hosting provider. The provider is a fake, which the command serves on a
// loopback address. docs/outside.md explains its techniques.
//
// To try it on the API server that make run starts:
//
//	export KUBECONFIG=$PWD/.wherry/kubeconfig
//	kubectl apply -f examples/hosted/api/crd.yaml
//	go run ./examples/hosted
//
// In another terminal:
//
//	export KUBECONFIG=$PWD/.wherry/kubeconfig
//	kubectl apply -f examples/hosted/sample.yaml
//	kubectl wait --for=condition=Ready database/shop
//	kubectl get databases,secrets,events
//	kubectl delete -f examples/hosted/sample.yaml
//
// The fake loses its databases when the command exits, so after a restart their objects are Stalled
// with the reason Lost. It also gets a new address, so deleting them waits for the command in their
// status.
package main

import (
	"errors"
	"log"
	"net"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/examples/hosted/reconciler"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// run starts the fake provider and the controller in one manager, and blocks until SIGINT or
// SIGTERM.
func run() error {
	ctrl.SetLogger(zap.New())

	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), api.AddToScheme(scheme)); err != nil {
		return err
	}

	// Don't cache Secrets, because the cache would load every Secret in the cluster. Port 0 picks a
	// free port, so that the example can run alongside other operators.
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		Scheme: scheme,
		Client: client.Options{
			Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}},
		},
		Metrics:          metricsserver.Options{BindAddress: "127.0.0.1:0"},
		PprofBindAddress: "127.0.0.1:0",
	})
	if err != nil {
		return err
	}

	// The manager starts and stops the fake provider's HTTP server.
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fake := &manager.Server{
		Name:     "fake provider",
		Listener: listener,
		Server:   &http.Server{Handler: &provider.Fake{}},
	}

	r := &reconciler.Reconciler{
		Client: mgr.GetClient(),
		Options: &external.Options{
			URL:       "http://" + listener.Addr().String(),
			KeyPrefix: "example",
			Poll:      3 * time.Second, // poll a real provider every few minutes
		},
	}
	if err := errors.Join(mgr.Add(fake), r.SetupWithManager(mgr)); err != nil {
		return err
	}

	return mgr.Start(ctrl.SetupSignalHandler())
}
