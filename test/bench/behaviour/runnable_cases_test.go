// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// runnableCases cover what a manager accepts, and what it gives to its runnables.
func runnableCases() []testCase {
	return inArea("manager", []testCase{
		{name: "nil values before the start", run: managerAcceptsNil},
		{name: "one path for both probes", run: readinessOnLivenessPath},
		{name: "a check with a comma in its name is excluded", run: excludeNameWithComma},
		{name: "a logger in the base context", run: baseContextLogger},
		{name: "runnables that resemble a server or a cache need leadership", run: lookalikesWaitForLeadership},
		{name: "a runnable fails after the context has ended", run: errorDuringShutdown},
		{name: "the user agent in its config", run: configHasNoUserAgent},
		{name: "a cluster is added after the start", run: lateClusterIsAwaited},
	})
}

// managerAcceptsNil checks that nil runnables and checks can be added to a manager that has not
// started.
func managerAcceptsNil(t *testing.T, o *outcome) {
	mgr := idleManager(t)

	o.expect(t, "runnable", mgr.Add(nil), "ok")
	o.expect(t, "liveness check", mgr.AddHealthzCheck("nil", nil), "ok")
	o.expect(t, "readiness check", mgr.AddReadyzCheck("nil", nil), "ok")
}

func failingCheck(*http.Request) error { return errors.New("bad") }

// readinessOnLivenessPath checks that readiness can be served at /healthz if there are no liveness
// checks.
func readinessOnLivenessPath(t *testing.T, o *outcome) {
	address := freeAddress(t)
	mgr, err := ctrl.NewManager(rest.CopyConfig(server), ctrl.Options{
		Metrics:                metricsserver.Options{BindAddress: "0"},
		HealthProbeBindAddress: address,
		ReadinessEndpointName:  "/healthz",
	})
	o.expect(t, "new", err, "ok")
	must(t, err)
	must(t, mgr.AddReadyzCheck("bad", failingCheck))
	start(t, mgr)

	status, body := page(t, "http://"+address+"/healthz")

	o.expect(t, "status", status, http.StatusInternalServerError)
	o.expect(t, "body", body, "[-]bad failed: reason withheld\nhealthz check failed\n")
}

// excludeNameWithComma checks that exclude=a,b matches a check of that whole name.
func excludeNameWithComma(t *testing.T, o *outcome) {
	probes := &healthz.Handler{Checks: map[string]healthz.Checker{"a,b": failingCheck}}
	response := httptest.NewRecorder()

	probes.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/?exclude=a,b&verbose", nil))

	o.expect(t, "status", response.Code, http.StatusOK)
	o.expect(t, "body", response.Body, "[+]a,b excluded: ok\nhealthz check passed\n")
}

// baseContextLogger checks that runnables get the logger of BaseContext, without added fields.
func baseContextLogger(t *testing.T, o *outcome) {
	var lines counter
	logger := funcr.New(func(_, line string) { lines.add(line) }, funcr.Options{LogInfoLevel: new("")})
	mgr := newManager(t, ctrl.Options{
		BaseContext: func() context.Context { return logr.NewContext(context.Background(), logger) },
	})
	logged := make(chan struct{})
	must(t, mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		ctrl.LoggerFrom(ctx).Info("mine")
		close(logged)
		return nil
	})))

	start(t, mgr)
	startedSoon(t, logged)

	o.expect(t, "lines", lines.of(`"msg"="mine"`), 1)
}

// serverLikeRunnable has the methods of a metrics server.
type serverLikeRunnable struct{ elected }

func (serverLikeRunnable) AddExtraHandler(string, http.Handler) error { return nil }

// cacheLikeRunnable has the methods of a cache.
type cacheLikeRunnable struct {
	cache.Cache
	elected
}

func (r cacheLikeRunnable) Start(ctx context.Context) error { return r.elected.Start(ctx) }

// lookalikesWaitForLeadership checks that NeedLeaderElection is respected for runnables that look
// like those which a manager starts before the election.
func lookalikesWaitForLeadership(t *testing.T, o *outcome) {
	opts := ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}}
	election(t, &opts)
	mgr, err := ctrl.NewManager(wire(refusal), opts) // all requests are forbidden, so it never leads
	must(t, err)
	var starts counter
	leaderOnly := func(name string) elected {
		return elected{needs: true, RunnableFunc: func(context.Context) error {
			starts.add(name)
			return nil
		}}
	}
	must(t, mgr.Add(serverLikeRunnable{elected: leaderOnly("server")}))
	must(t, mgr.Add(cacheLikeRunnable{elected: leaderOnly("cache")}))
	// This runnable needs no leadership, and starts after the real servers and caches.
	managerRuns := make(chan struct{})
	must(t, mgr.Add(elected{needs: false, RunnableFunc: announces(managerRuns)}))

	stop := start(t, mgr)
	startedSoon(t, managerRuns)
	must(t, stop())

	o.expect(t, "server started", starts.of("server"), 0)
	o.expect(t, "cache started", starts.of("cache"), 0)
}

// errorDuringShutdown checks that Start does not return an error that follows the request to stop.
func errorDuringShutdown(t *testing.T, o *outcome) {
	mgr := idleManager(t)
	ctx, stopManager := context.WithCancel(t.Context())
	defer stopManager()
	must(t, mgr.Add(manager.RunnableFunc(func(context.Context) error {
		startedSoon(t, mgr.Elected())
		time.Sleep(quiet) // gives Start time to block on its context
		stopManager()
		return errors.New("interrupted")
	})))

	o.expect(t, "start", mgr.Start(ctx), "ok")
}

// configHasNoUserAgent checks that the default user agent does not show in GetConfig.
func configHasNoUserAgent(t *testing.T, o *outcome) {
	mgr := idleManager(t)
	other, err := cluster.New(server)
	must(t, err)

	o.expect(t, "manager has one", mgr.GetConfig().UserAgent != "", false)
	o.expect(t, "cluster has one", other.GetConfig().UserAgent != "", false)
}

// awaitedCache records calls of WaitForCacheSync.
type awaitedCache struct {
	informertest.FakeInformers
	awaited atomic.Bool
}

func (c *awaitedCache) WaitForCacheSync(context.Context) bool {
	c.awaited.Store(true)
	return true
}

// lateClusterIsAwaited checks that a running manager still waits for the cache of a new cluster.
func lateClusterIsAwaited(t *testing.T, o *outcome) {
	mgr := idleManager(t)
	start(t, mgr)
	startedSoon(t, mgr.Elected())
	var otherCache awaitedCache
	other, err := cluster.New(server, func(opts *cluster.Options) {
		opts.NewCache = func(*rest.Config, cache.Options) (cache.Cache, error) { return &otherCache, nil }
	})
	must(t, err)

	must(t, mgr.Add(other))

	o.expect(t, "WaitForCacheSync is called", within(timeout, otherCache.awaited.Load), true)
}
