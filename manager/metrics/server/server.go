// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/httpserver"
	"github.com/wherry-dev/wherry/manager/metrics"
)

const (
	metricsPath = "/metrics"

	// shutdownTimeout is how long running requests can take when the server
	// stops.
	shutdownTimeout = time.Minute
)

// Server serves metrics. A manager starts it before everything else and stops
// it last.
type Server interface {
	// AddExtraHandler serves handler at path. It returns an error if the path
	// is already used or the server is running.
	AddExtraHandler(path string, handler http.Handler) error

	// NeedLeaderElection returns false: every replica serves metrics.
	NeedLeaderElection() bool

	// Start serves until ctx ends. The contexts of running requests end with
	// it, and Start waits up to a minute for them. It can be called again
	// afterwards.
	Start(ctx context.Context) error
}

// NewServer returns a server, or nil without an error if o.BindAddress is "0".
// It does not open the port; Start does. config and httpClient are passed to
// o.FilterProvider.
func NewServer(o Options, config *rest.Config, httpClient *http.Client) (Server, error) {
	o.setDefaults()
	if o.BindAddress == "0" {
		return nil, nil
	}
	s := &server{options: o, handlers: map[string]http.Handler{}, log: log.Log.WithName("controller-runtime").WithName("metrics")}
	s.listen = func(ctx context.Context) (net.Listener, error) {
		return o.ListenConfig.Listen(ctx, "tcp", o.BindAddress)
	}
	for _, path := range slices.Sorted(maps.Keys(o.ExtraHandlers)) {
		if err := s.AddExtraHandler(path, o.ExtraHandlers[path]); err != nil {
			return nil, err
		}
	}
	if o.FilterProvider != nil {
		filter, err := o.FilterProvider(config, httpClient)
		if err != nil {
			return nil, fmt.Errorf("metrics server: create the filter: %w", err)
		}
		s.filter = filter
	}
	return s, nil
}

type server struct {
	options Options
	filter  Filter // nil without a filter
	log     logr.Logger
	listen  func(context.Context) (net.Listener, error)

	mu       sync.Mutex
	handlers map[string]http.Handler // guarded by mu
	running  int                     // guarded by mu: the calls of Start that have not returned
	address  string                  // guarded by mu: the address of the listener, if there is one
}

func (*server) NeedLeaderElection() bool { return false }

// String returns the name of the server for errors and logs.
func (*server) String() string { return "metrics server" }

// GetBindAddr returns the address that the server listens on, with the actual
// port. It is empty before the server listens.
func (s *server) GetBindAddr() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.address
}

func (s *server) AddExtraHandler(path string, handler http.Handler) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.running > 0:
		return fmt.Errorf("metrics server: cannot add the handler %q after Start", path)
	case path == metricsPath:
		return fmt.Errorf("metrics server: %q is the path of the metrics", path)
	case s.handlers[path] != nil:
		return fmt.Errorf("metrics server: there is already a handler for %q", path)
	}
	s.handlers[path] = handler
	return nil
}

func (s *server) Start(ctx context.Context) error {
	defer s.markRunning()()
	mux, err := s.mux()
	if err != nil {
		return err
	}
	config, watcher, err := s.setUpTLS()
	if err != nil {
		return err // not wrapped: os.IsNotExist does not unwrap
	}
	if watcher != nil {
		watching, stop := context.WithCancel(ctx)
		var watched sync.WaitGroup
		watched.Go(func() { _ = watcher.Start(watching) }) // it logs errors itself
		defer watched.Wait()
		defer stop()
	}
	s.log.Info("Starting metrics server")
	listener, err := s.listen(ctx)
	if err != nil {
		return fmt.Errorf("metrics server: %w; to use another address, set Metrics.BindAddress in manager.Options", err)
	}
	if config != nil {
		listener = tls.NewListener(listener, config)
	}
	s.mu.Lock()
	s.address = listener.Addr().String()
	s.mu.Unlock()
	s.log.Info("Serving metrics server", "bindAddress", s.options.BindAddress, "secure", s.options.SecureServing)
	run := httpserver.Run{
		Name: s.String(), Log: s.log, Server: httpserver.New(mux, s.log), Listener: listener,
		Requests: ctx, ShutdownTimeout: new(shutdownTimeout),
	}
	if err := run.Serve(ctx); err != nil {
		return fmt.Errorf("metrics server: %w", err)
	}
	return nil
}

// markRunning refuses further handlers until done is called.
func (s *server) markRunning() (done func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.running--
	}
}

// mux creates the handler for all paths, with the filter.
func (s *server) mux() (*http.ServeMux, error) {
	s.mu.Lock()
	all := maps.Clone(s.handlers)
	s.mu.Unlock()
	var opts promhttp.HandlerOpts
	for _, change := range s.options.HandlerOpts {
		change(&opts)
	}
	if opts.ErrorLog == nil && opts.ErrorHandling == promhttp.HTTPErrorOnError {
		opts.ErrorLog = scrapeLog{s.log}
	}
	all[metricsPath] = promhttp.HandlerFor(metrics.Registry, opts)
	mux := http.NewServeMux()
	for path, handler := range all {
		if s.filter != nil {
			filtered, err := s.filter(s.log.WithValues("path", path), handler)
			if err != nil {
				return nil, fmt.Errorf("metrics server: filter for %q: %w", path, err)
			}
			handler = filtered
		}
		mux.Handle(path, handler)
	}
	return mux, nil
}

// scrapeLog logs why a scrape has failed. Prometheus itself shows only the status code.
type scrapeLog struct{ log logr.Logger }

func (l scrapeLog) Println(parts ...any) {
	// Cut the reason, because it lists every bad series.
	reason := strings.TrimSpace(fmt.Sprintln(parts...))
	l.log.Info("Cannot serve the metrics", "reason", fmt.Sprintf("%.1000s", reason))
}
