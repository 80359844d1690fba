// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/controller/recovery"
	"github.com/wherry-dev/wherry/manager/metrics"
	"github.com/wherry-dev/wherry/webhook"
)

var (
	usedMetric = regexp.MustCompile(`\b(?:controller_runtime|wherry|workqueue|rest_client|leader_election)_[a-z_]+`)

	// describedName finds the name in the text of a prometheus.Desc, which has no method for it.
	describedName = regexp.MustCompile(`fqName: "([^"]*)"`)
)

// A running operator must have each metric that the dashboard, the alerts and the page about
// debugging name. A query for any other name would silently show nothing.
func TestDashboardMetrics(t *testing.T) {
	var used []string
	for _, file := range []string{"docs/dashboard.json", "docs/alerts.yaml", "docs/alerts_waiting.yaml", "docs/debugging.md"} {
		used = append(used, usedMetric.FindAllString(readText(t, file), -1)...)
	}
	checkFoundAtLeast(t, "metrics", len(used), 20)

	startOperator(t)

	// The parts of the operator register their collectors while they start.
	isComplete := func(context.Context) (bool, error) {
		described := describedMetrics()
		used = slices.DeleteFunc(used, func(name string) bool { return described[strings.TrimSuffix(name, "_bucket")] })
		return len(used) == 0, nil
	}
	if err := wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, time.Minute, true, isComplete); err != nil {
		t.Errorf("no collector describes %q: %v", used, err)
	}
}

// describedMetrics returns the names of the registered metrics, including those without a series.
func describedMetrics() map[string]bool {
	descs := make(chan *prometheus.Desc)
	go func() {
		metrics.Registry.(prometheus.Collector).Describe(descs)
		close(descs)
	}()

	names := map[string]bool{}
	for desc := range descs {
		names[describedName.FindStringSubmatch(desc.String())[1]] = true
	}
	return names
}

// startOperator runs a manager with a controller and a webhook server until the test ends.
func startOperator(t *testing.T) {
	ctrl.SetLogger(logr.Discard())
	options := ctrl.Options{}
	options.Metrics.BindAddress = "0"
	mgr, err := ctrl.NewManager(servertest.New().Config(), options)
	must(t, err)

	doNothing := func(context.Context, ctrl.Request) (ctrl.Result, error) { return ctrl.Result{}, nil }
	must(t, ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Complete(reconcile.Func(doNothing)))
	must(t, mgr.Add(newWebhookServer(t)))

	// The counter of faults is registered with the first one.
	recovery.NewRecorder("configmap", logr.Discard()).Record(recovery.Predicate, "key", errors.New("planted"))

	var running sync.WaitGroup
	running.Go(func() {
		if err := mgr.Start(t.Context()); err != nil {
			t.Errorf("the manager has failed: %v", err)
		}
	})
	t.Cleanup(running.Wait)
}

// newWebhookServer returns a server for a free port. Nobody connects, so its certificate is empty.
func newWebhookServer(t *testing.T) webhook.Server {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	port := listener.Addr().(*net.TCPAddr).Port
	must(t, listener.Close())

	setCertificate := func(config *tls.Config) { config.Certificates = []tls.Certificate{{}} }
	return webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: port, TLSOpts: []func(*tls.Config){setCertificate}})
}

// must stands in for harness.Must, whose import would make the suite build the API server.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
