// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/httpserver"
	"github.com/wherry-dev/wherry/internal/testbuild"
	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/webhook/internal/review"
)

const (
	// headerTimeout, readTimeout and idleTimeout limit what a client can use
	// without sending a request.
	headerTimeout = 10 * time.Second
	readTimeout   = 30 * time.Second
	idleTimeout   = httpserver.IdleTimeout
	// writeTimeout starts after the header of a request was read. It includes
	// reading the body and the 30 s that an API server waits for a webhook at
	// most. net/http/pprof extends it for profiles.
	writeTimeout = readTimeout + 35*time.Second
	// maxStreams limits the concurrent requests of one HTTP/2 connection.
	maxStreams = 100
	// shutdownTimeout is how long running requests can take when the server
	// stops.
	shutdownTimeout = time.Minute
)

// Server serves webhooks over HTTPS. A manager starts it before its caches,
// because listing a kind can require a conversion webhook.
type Server interface {
	// NeedLeaderElection returns false: every replica serves webhooks.
	NeedLeaderElection() bool

	// Register serves hook at path. It can be called before and after Start,
	// and panics if the path is already used.
	Register(path string, hook http.Handler)

	// Start serves until ctx ends and running requests have finished, which can
	// take one minute. It can be called again afterwards. If the certificate,
	// the key or the client CA is missing, os.IsNotExist is true for the error.
	Start(ctx context.Context) error

	// StartedChecker returns a check that succeeds while the server accepts
	// connections.
	StartedChecker() healthz.Checker

	// WebhookMux returns the mux of the webhooks.
	WebhookMux() *http.ServeMux
}

// NewServer returns a server. It opens no port and reads no files; Start does.
func NewServer(o Options) Server { return &DefaultServer{Options: o} }

// DefaultServer implements Server. Set only Options. It is safe for concurrent
// use.
//
// A connection has 10 s to read the header, 30 s to read the body, and 65 s to respond. An idle
// connection is closed after 120 s.
type DefaultServer struct {
	// Options must not be changed after the first call of a method.
	Options Options

	setUp sync.Once
	log   logr.Logger
	// listen opens the listener. Tests replace it.
	listen func(ctx context.Context, address string) (net.Listener, error)

	mu       sync.Mutex
	paths    map[string]bool // guarded by mu
	converts bool            // guarded by mu: a conversion webhook is registered
	tls      *tls.Config     // guarded by mu: of the last Start that has opened the port
	ended    <-chan struct{} // guarded by mu: closed when that Start stops serving; nil before it
}

func (s *DefaultServer) init() {
	s.setUp.Do(func() {
		s.Options.setDefaults()
		if testbuild.Enabled {
			s.Options.adaptToTest()
		}
		s.log = log.Log.WithName("controller-runtime").WithName("webhook")
		s.paths = map[string]bool{}
		if s.listen == nil {
			s.listen = func(ctx context.Context, address string) (net.Listener, error) {
				return new(net.ListenConfig).Listen(ctx, "tcp", address)
			}
		}
	})
}

// NeedLeaderElection implements Server.
func (*DefaultServer) NeedLeaderElection() bool { return false }

// String returns the name of the server for errors and logs.
func (*DefaultServer) String() string { return "webhook server" }

// WebhookMux implements Server.
func (s *DefaultServer) WebhookMux() *http.ServeMux {
	s.init()
	return s.Options.WebhookMux
}

// Register implements Server. Requests are counted by path, unlike those of
// handlers that are added to WebhookMux directly.
func (s *DefaultServer) Register(path string, hook http.Handler) {
	s.init()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paths[path] {
		panic(fmt.Sprintf("webhook server: register %T: there is already a webhook at %q", hook, path))
	}
	handler := review.Metered(path, hook)
	if conversions, ok := hook.(extension.ConversionHandler); ok {
		handler, s.converts = meteredConversion{handler, conversions}, true
	}
	s.Options.WebhookMux.Handle(path, handler)
	s.paths[path] = true
	s.log.Info("Registering webhook", "path", path)
}

// meteredConversion lets package local find the converted kinds behind the handler for metrics.
type meteredConversion struct {
	http.Handler
	extension.ConversionHandler
}

// StartedChecker implements Server. It does not connect to the server: that
// would cost a TLS handshake for each probe, and would fail if clients need a
// certificate.
func (s *DefaultServer) StartedChecker() healthz.Checker {
	s.init()
	return func(*http.Request) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		switch {
		case s.Options.disabled():
			return nil
		case s.ended == nil:
			return errors.New("webhook server has not been started yet") // programs match this text
		}
		select {
		case <-s.ended:
			return errors.New("the webhook server has stopped")
		default:
			return nil
		}
	}
}

// Start implements Server.
func (s *DefaultServer) Start(ctx context.Context) error {
	s.init()
	if s.Options.disabled() {
		s.logDisabled()
		return nil
	}
	s.log.Info("Starting webhook server")
	secured, err := s.setUpTLS()
	if err != nil {
		return err // not wrapped: os.IsNotExist does not unwrap
	}
	listener, err := s.listen(ctx, s.Options.address())
	if err != nil {
		return fmt.Errorf("webhook server: %w; to use another port, set Port in webhook.Options", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stopWatching := secured.watch(ctx)
	defer stopWatching()
	s.mu.Lock()
	s.tls, s.ended = secured.config, ctx.Done()
	s.mu.Unlock()
	removeMetric := exportExpiry(s.Options.address(), s.served)
	defer removeMetric()
	s.log.Info("Serving webhook server", "host", s.Options.Host, "port", s.Options.Port)
	run := httpserver.Run{
		Name: s.String(), Log: s.log, Server: s.httpServer(ctx), Listener: tls.NewListener(listener, secured.config),
		Requests:        context.WithoutCancel(ctx), // a cancelled review would fail someone's write
		ShutdownTimeout: new(shutdownTimeout),
	}
	if err := run.Serve(ctx); err != nil {
		return fmt.Errorf("webhook server: %w", err)
	}
	return nil
}

// logDisabled logs that no webhooks are served. Without its conversion webhook, a kind can lose data.
func (s *DefaultServer) logDisabled() {
	s.log.Info("The webhook server is disabled", "port", s.Options.Port)

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.converts {
		s.log.Info("The conversion webhook is not served, so fields can be lost unless the CRDs use a webhook in another process",
			"advice", "in a project from wherry new, use make run")
	}
}

func (s *DefaultServer) httpServer(ctx context.Context) *http.Server {
	srv := httpserver.New(httpserver.Draining(ctx, s.Options.WebhookMux), s.log)
	srv.ReadHeaderTimeout, srv.ReadTimeout, srv.WriteTimeout, srv.IdleTimeout = headerTimeout, readTimeout, writeTimeout, idleTimeout
	srv.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: maxStreams}
	return srv
}
