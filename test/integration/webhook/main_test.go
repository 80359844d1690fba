// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package webhook_test tests webhooks that the embedded API server calls.
package webhook_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/metrics"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
)

// timeout is the time limit for everything but the start of a server.
const timeout = time.Minute

var (
	config      *rest.Config // has all permissions
	port        int          // the port of the webhook server
	certificate *webhook.SelfSigned
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(run(m))
}

func run(m *testing.M) int {
	return harness.Run(m, &envtest.Environment{}, func(admin *rest.Config) (err error) {
		config = admin
		if certificate, err = webhook.NewSelfSigned("127.0.0.1"); err != nil {
			return err
		}
		if port, err = findPort(); err != nil {
			return err
		}

		// As one of Environment.CRDs, the CRD would get another address for its conversions.
		crd := widgetCRD(webhookURL("/convert"), certificate.CABundle)
		options := envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}}
		_, err = envtest.InstallCRDs(config, options)
		return err
	})
}

// findPort returns a free loopback port. It is not in the range that operating systems assign
// automatically, so it stays free between two servers.
func findPort() (int, error) {
	var err error
	for range 20 {
		port := 20000 + rand.IntN(10000)
		var free net.Listener
		if free, err = net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port))); err == nil {
			return port, free.Close()
		}
	}
	return 0, err
}

func freePort(t *testing.T) int {
	t.Helper()
	p, err := findPort()
	must(t, err)
	return p
}

// requestCount returns how often a webhook of this process was called.
func requestCount(t *testing.T, path string) (sum float64) {
	t.Helper()
	families, err := metrics.Registry.Gather()
	must(t, err)
	for _, f := range families {
		if f.GetName() != "controller_runtime_webhook_requests_total" {
			continue
		}
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if l.GetName() == "webhook" && l.GetValue() == path {
					sum += m.GetCounter().GetValue()
				}
			}
		}
	}
	return sum
}

// webhookURL returns the URL of a path on the port that the tests share.
func webhookURL(path string) string { return fmt.Sprintf("https://127.0.0.1:%d%s", port, path) }

var eventually = harness.Eventually

// warningRecorder collects the warnings that the API server sends to a client.
type warningRecorder struct {
	mu  sync.Mutex
	all []string
}

func (w *warningRecorder) HandleWarningHeader(_ int, _ string, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, text)
}

// take returns the warnings since the last call.
func (w *warningRecorder) take() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer func() { w.all = nil }()
	return w.all
}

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
