// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// StallCheck fails if a reconcile hangs or a cache is behind for longer than its limit, also inside
// a shard. It passes while the API server is down, because a restart would not help.
func TestStallCheck(t *testing.T) {
	runOnFakeClock(t, "unsharded", func(t *testing.T) { testStallCheck(t, unsharded) })
	runOnFakeClock(t, "two shards", func(t *testing.T) { testStallCheck(t, 2) })
}

func testStallCheck(t *testing.T, shardCount int) {
	cluster := newWorld(t, 1) // a fake cluster with one ConfigMap, 0-team/object
	blocked, unblock := context.WithCancel(t.Context())
	hangingReconciler := reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
		<-blocked.Done()
		return ctrl.Result{}, nil
	})
	replica := cluster.start("one", shardCount, withSetup(func(m manager.Manager) error {
		return ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Complete(hangingReconciler)
	}))
	defer cluster.end(replica)
	defer unblock()
	check := manager.StallCheck(replica, time.Minute)

	expect.ErrorIs(t, "probes within the limit", probeFor(t, check, 50*time.Second), nil)

	failRequests(cluster.server, "GET /readyz", serviceUnavailable)
	expect.ErrorIs(t, "probes while the server is not ready", probeFor(t, check, 80*time.Second), nil)
	failRequests(cluster.server, "GET /readyz", connectionRefused)
	expect.ErrorIs(t, "probes while the server is gone", probeFor(t, check, 80*time.Second), nil)
	failRequests(cluster.server, "GET /readyz", noResponse)
	expect.ErrorIs(t, "probes while the server hangs", probeFor(t, check, 80*time.Second), nil)

	// After the outage, the reconcile gets another minute to finish.
	cluster.server.Intercept(nil)
	expect.ErrorIs(t, "probes just after the outage", probeFor(t, check, 50*time.Second), nil)
	err := probeFor(t, check, 20*time.Second)
	expect.Contains(t, "error a minute after the outage", fmt.Sprint(err), "reconciling 0-team/object")

	unblock()
	expect.ErrorIs(t, "probes after the reconcile has ended", probeFor(t, check, 80*time.Second), nil)

	// The cache's watch ends, and cannot be opened again.
	failRequests(cluster.server, "WATCH configmaps", serviceUnavailable)
	cluster.server.Cut("configmaps")
	err = probeFor(t, check, 90*time.Second)
	expect.Contains(t, "error without a watch", fmt.Sprint(err), "Kind=ConfigMap has been behind")

	err = probeFor(t, manager.StallCheck(replica, 0), 10*time.Second)
	expect.Contains(t, "error for a limit of zero", fmt.Sprint(err), "invalid StallCheck limit 0s")
}

// probeFor calls check with the kubelet's default period and timeout, and returns its first error.
func probeFor(t *testing.T, check func(*http.Request) error, duration time.Duration) error {
	t.Helper()
	const period, timeout = 10 * time.Second, time.Second
	for range duration / period {
		time.Sleep(period)
		began := time.Now()
		err := check(&http.Request{})
		if took := time.Since(began); took >= timeout {
			t.Errorf("the probe took %s, want less than %s", took, timeout)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// failRequests answers the requests that start with prefix with one of the failures below.
func failRequests(server *servertest.Server, prefix string, failure func(context.Context) error) {
	server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if strings.HasPrefix(r.String(), prefix) {
			return nil, failure(r.HTTP.Context())
		}
		return serve()
	})
}

func serviceUnavailable(context.Context) error {
	return servertest.Failure(http.StatusServiceUnavailable, "", "no")
}

func connectionRefused(context.Context) error { return errors.New("connection refused") }

func noResponse(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}
