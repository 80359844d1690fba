// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"crypto/tls"
	"sync"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
)

var must = harness.Must

// newClient returns a client without a cache that has all permissions.
func newClient(t *testing.T) client.Client {
	t.Helper()
	c, err := client.New(config, client.Options{})
	must(t, err)
	return c
}

// managerOptions returns the options of a manager that serves webhooks for Widgets on a port.
func managerOptions(port int) manager.Options {
	server := webhook.NewServer(webhook.Options{
		Host:    "127.0.0.1",
		Port:    port,
		TLSOpts: []func(*tls.Config){certificate.TLS},
	})
	return manager.Options{
		Scheme:        newScheme(),
		Metrics:       metricsserver.Options{BindAddress: "0"},
		WebhookServer: server,
	}
}

// runInBackground runs a manager or a server until stop is called or the test ends.
func runInBackground(t *testing.T, r manager.Runnable) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		expect.ErrorIs(t, "Start", <-ended, nil)
	})
	t.Cleanup(stop)
	return stop
}

// createForTest creates an object, and deletes it when the test ends.
func createForTest(t *testing.T, c client.Client, obj client.Object) {
	t.Helper()
	must(t, c.Create(t.Context(), obj))
	t.Cleanup(func() {
		if err := c.Delete(context.WithoutCancel(t.Context()), obj); err != nil {
			t.Error(err)
		}
	})
}
