// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"syscall"
	"testing"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// New passes each option on, unchanged, to the component that uses it.
func TestOptionsReachTheirParts(t *testing.T) {
	server := newTestServer(0)
	options := server.options()
	options.Scheme = runtime.NewScheme()
	options.Cache.SyncPeriod = new(time.Hour)
	options.Client.DryRun = new(true)
	options.Logger, _ = logTo()
	options.Controller.Logger, _ = logTo()
	options.Controller.MaxConcurrentReconciles = 7
	options.LeaderElectionConfig = withBadCA() // must be ignored without LeaderElection
	var cacheOptions cache.Options
	options.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
		cacheOptions = opts
		return cache.New(config, opts)
	}
	var clientOptions client.Options
	options.NewClient = func(config *rest.Config, opts client.Options) (client.Client, error) {
		clientOptions = opts
		return client.New(config, opts)
	}

	mgr := server.newManager(t, options)

	cluster := mgr.(*controllerManager).Cluster.(interface{ GetLogger() logr.Logger })
	wantIdentical(t, "Scheme", mgr.GetScheme(), options.Scheme)
	wantIdentical(t, "Cache.SyncPeriod", cacheOptions.SyncPeriod, options.Cache.SyncPeriod)
	wantIdentical(t, "Client.DryRun", clientOptions.DryRun, options.Client.DryRun)
	wantIdentical(t, "logger of the manager", mgr.GetLogger(), options.Logger)
	wantIdentical(t, "logger of the cluster", cluster.GetLogger(), options.Logger)
	if got := mgr.GetControllerOptions(); !reflect.DeepEqual(got, options.Controller) {
		t.Errorf("controller options: got %+v, want %+v", got, options.Controller)
	}

	options.Controller.Logger = logr.Logger{}
	mgr = server.newManager(t, options)
	wantIdentical(t, "default logger of controllers", mgr.GetControllerOptions().Logger, options.Logger)
}

// wantIdentical compares with ==. Unlike expect.Equal, it does not follow pointers.
func wantIdentical[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestRunnablesGetTheBaseContext(t *testing.T) {
	server := newTestServer(0)
	logger, logOutput := logTo()
	options := server.options()
	options.BaseContext = func() context.Context { return logr.NewContext(context.Background(), logger) }
	mgr := server.newManager(t, options, RunnableFunc(func(ctx context.Context) error {
		logr.FromContextOrDiscard(ctx).Info("hello")
		return errors.New("finished") // makes Start return
	}))

	err := mgr.Start(t.Context())

	expect.Contains(t, "error of Start", fmt.Sprint(err), "finished")
	expect.Contains(t, "log of the base context", logOutput(), "hello")
}

// Each duration is measured by its effect: on the Lease, on its requests, or on the shutdown.
func TestDurationsAndTheirDefaults(t *testing.T) {
	tests := map[string]struct {
		setOptions                 bool
		lease, renew, retry, grace time.Duration
	}{
		"defaults": {
			lease: 15 * time.Second, renew: 10 * time.Second, retry: 2 * time.Second, grace: 30 * time.Second,
		},
		"explicit values": {
			setOptions: true,
			lease:      time.Minute, renew: 40 * time.Second, retry: 7 * time.Second, grace: 9 * time.Second,
		},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			server := newTestServer(0)
			options := server.electionOptions()
			options.LeaderElectionLabels = map[string]string{"app": "op", "team": "db"}
			options.LeaderElectionReleaseOnCancel = false // a release would overwrite the duration
			if tc.setOptions {
				options.LeaseDuration = &tc.lease
				options.RenewDeadline = &tc.renew
				options.RetryPeriod = &tc.retry
				options.GracefulShutdownTimeout = &tc.grace
			}
			stop := start(t, server.newManager(t, options,
				withoutElection(runnableStoppingIn(time.Hour, "b")),
				withoutElection(runnableStoppingIn(time.Hour, "a")),
			))
			time.Sleep(8 * time.Second) // longer than either RetryPeriod

			stopBegan := time.Now()
			err := stop()

			expect.Contains(t, "sorted runnables in the error", fmt.Sprint(err), "a (others), b (others)")
			expect.Equal(t, "duration of the shutdown", time.Since(stopBegan), tc.grace)

			stored := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "op"}}
			server.Load(stored)
			expect.Equal(t, "leaseDurationSeconds", *stored.Spec.LeaseDurationSeconds, int32(tc.lease.Seconds()))
			expect.Equal(t, "labels of the Lease", stored.Labels, options.LeaderElectionLabels)

			writes := server.writes("leases") // the creation, and then the renewals
			expect.Equal(t, "request timeout", writes[0].Query.Get("timeout"), (tc.renew / 2).String())
			expect.Equal(t, "time between renewals", writes[2].At.Sub(writes[1].At), tc.retry)
			time.Sleep(time.Hour) // lets the slow runnables finish
		})
	}
}

func TestExtraHandlerOfTheMetricsServer(t *testing.T) {
	server := newTestServer(0)
	logger, logOutput := logTo()
	options := server.options()
	options.Logger = logger

	t.Run("without a metrics server, the handler is only logged", func(t *testing.T) {
		mgr := server.newManager(t, options)

		must(t, mgr.AddMetricsServerExtraHandler("/extra", http.NotFoundHandler()))

		contains(t, logOutput(), "no metrics server", "/extra")
	})

	runOnFakeClock(t, "a metrics server gets the handler and is started", func(t *testing.T) {
		options.Metrics.BindAddress = "127.0.0.1:0"
		options.Metrics.ListenConfig.Control = func(string, string, syscall.RawConn) error {
			return errors.New("no port") // shows that the server tried to listen
		}
		mgr := server.newManager(t, options)
		must(t, mgr.AddMetricsServerExtraHandler("/extra", http.NotFoundHandler()))

		err := mgr.AddMetricsServerExtraHandler("/extra", http.NotFoundHandler())
		expect.Contains(t, "error for the same path again", fmt.Sprint(err), "already a handler")

		err = mgr.Start(t.Context())
		contains(t, fmt.Sprint(err), "runnable metrics server", "no port")
	})
}
