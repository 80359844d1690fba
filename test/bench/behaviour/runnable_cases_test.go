// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

// runnableCases have what a manager accepts, and what it gives to its runnables.
func runnableCases() []testCase {
	return []testCase{
		managed("nil values before the start", "", nil, func(_ *testing.T, o *outcome, mgr manager.Manager) {
			o.note("runnable", mgr.Add(nil))
			o.note("liveness check", mgr.AddHealthzCheck("nil", nil))
			o.note("readiness check", mgr.AddReadyzCheck("nil", nil))
		}),
		{"manager", "one path for both probes", "", runnableOneProbePath},
		{"manager", "a logger in the base context", "", runnableBaseLogger},
		{"manager", "runnables that resemble a server or a cache need leadership", "", runnableLookalikes},
		managed("a runnable fails after the context has ended", "", nil, func(t *testing.T, o *outcome, mgr manager.Manager) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			must(t, mgr.Add(manager.RunnableFunc(func(context.Context) error {
				startedSoon(t, mgr.Elected())
				time.Sleep(quiet) // Start waits for its context by now
				cancel()
				return errors.New("interrupted")
			})))
			o.note("start", mgr.Start(ctx))
		}),
		{"manager", "a check with a comma in its name is excluded", "", func(_ *testing.T, o *outcome) {
			h, w := &healthz.Handler{Checks: map[string]healthz.Checker{"a,b": func(*http.Request) error { return errors.New("bad") }}}, httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/?exclude=a,b&verbose", nil))
			o.note("status", w.Code)
			o.note("body", w.Body)
		}},
	}
}

func runnableOneProbePath(t *testing.T, o *outcome) {
	address := servingAddress(t)
	mgr, err := ctrl.NewManager(rest.CopyConfig(server), ctrl.Options{
		Metrics: metricsserver.Options{BindAddress: "0"}, HealthProbeBindAddress: address, ReadinessEndpointName: "/healthz",
	})
	if o.note("new", err); err != nil {
		return
	}
	must(t, mgr.AddReadyzCheck("bad", func(*http.Request) error { return errors.New("bad") }))
	start(t, mgr)
	status, body := page(t, "http://"+address+"/healthz")
	o.note("status", status)
	o.note("body", body)
}

func runnableBaseLogger(t *testing.T, o *outcome) {
	var lines counter
	own := funcr.New(func(_, line string) { lines.add(line) }, funcr.Options{LogInfoLevel: new("")})
	mgr, err := ctrl.NewManager(rest.CopyConfig(server), ctrl.Options{
		Metrics:     metricsserver.Options{BindAddress: "0"},
		BaseContext: func() context.Context { return logr.NewContext(context.Background(), own) },
	})
	must(t, err)
	logged := make(chan struct{})
	must(t, mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		ctrl.LoggerFrom(ctx).Info("mine")
		close(logged)
		return nil
	})))
	start(t, mgr)
	startedSoon(t, logged)
	o.note("lines", lines.of(`"msg"="mine"`))
}

type runnableWithHandlers struct{ elected }

func (runnableWithHandlers) AddExtraHandler(string, http.Handler) error { return nil }

type runnableWithCache struct {
	cache.Cache
	elected
}

func (r runnableWithCache) Start(ctx context.Context) error { return r.elected.Start(ctx) }

func runnableLookalikes(t *testing.T, o *outcome) {
	opts := ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}}
	election(t, &opts)
	mgr, err := ctrl.NewManager(wire(refusal), opts) // it never gets the lease
	must(t, err)
	var started counter
	leader := func(name string) elected {
		return elected{func(context.Context) error { started.add(name); return nil }, true}
	}
	running := make(chan struct{})
	must(t, errors.Join(mgr.Add(runnableWithHandlers{leader("server")}), mgr.Add(runnableWithCache{elected: leader("cache")}),
		mgr.Add(elected{announces(running), false})))
	stop := start(t, mgr)
	startedSoon(t, running)
	must(t, stop())
	o.note("server started", started.of("server"))
	o.note("cache started", started.of("cache"))
}
