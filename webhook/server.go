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
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/webhook/review"
)

const (
	// headerTimeout, readTimeout, idleTimeout and maxHeaderBytes limit what a
	// client can use without sending a request.
	headerTimeout  = 10 * time.Second
	readTimeout    = 30 * time.Second
	idleTimeout    = 90 * time.Second
	maxHeaderBytes = 1 << 20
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
	// take one minute. It can be called once. If the certificate, the key or
	// the client CA is missing, os.IsNotExist is true for the error.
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
type DefaultServer struct {
	// Options must not be changed after the first call of a method.
	Options Options

	setUp sync.Once
	log   logr.Logger
	// listen opens the listener. Tests replace it.
	listen func(ctx context.Context, address string) (net.Listener, error)

	mu    sync.Mutex
	paths map[string]bool // guarded by mu
	state serverState     // guarded by mu
	tls   *tls.Config     // guarded by mu: set while serving
}

type serverState int

const (
	notStarted serverState = iota
	starting
	serving
	ended
)

func (s *DefaultServer) init() {
	s.setUp.Do(func() {
		s.Options.setDefaults()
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
	s.Options.WebhookMux.Handle(path, review.Metered(path, hook))
	s.paths[path] = true
	s.log.Info("Registering webhook", "path", path)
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
		case s.Options.Port == noPort, s.state == serving:
			return nil
		case s.state == ended:
			return errors.New("the webhook server has stopped")
		default:
			return errors.New("webhook server has not been started yet") // programs match this text
		}
	}
}

// Start implements Server.
func (s *DefaultServer) Start(ctx context.Context) error {
	s.init()
	if err := s.markStarted(); err != nil {
		return err
	}
	defer s.setState(ended)
	if s.Options.Port == noPort {
		s.log.Info("The webhook server is disabled", "port", noPort)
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
	stopWatching := secured.watch(ctx)
	defer stopWatching()
	s.mu.Lock()
	s.tls, s.state = secured.config, serving
	s.mu.Unlock()
	s.log.Info("Serving webhook server", "host", s.Options.Host, "port", s.Options.Port)
	return s.serve(ctx, s.httpServer(ctx, secured.config), listener)
}

func (s *DefaultServer) markStarted() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state != notStarted {
		return errors.New("webhook server: Start was called twice")
	}
	s.state = starting
	return nil
}

func (s *DefaultServer) setState(state serverState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = state
}

func (s *DefaultServer) httpServer(ctx context.Context, config *tls.Config) *http.Server {
	h2 := slices.Contains(config.NextProtos, "h2")
	protocols := &http.Protocols{}
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(h2)
	return &http.Server{
		Handler:           s.Options.WebhookMux,
		TLSConfig:         config,
		Protocols:         protocols,
		HTTP2:             &http.HTTP2Config{MaxConcurrentStreams: maxStreams},
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          newErrorLog(s.log),
		BaseContext:       func(net.Listener) context.Context { return log.IntoContext(context.WithoutCancel(ctx), s.log) },
	}
}

// serve runs srv until ctx ends, then stops it.
func (s *DefaultServer) serve(ctx context.Context, srv *http.Server, listener net.Listener) error {
	served := make(chan error, 1)
	go func() { served <- srv.ServeTLS(listener, "", "") }()
	select {
	case err := <-served:
		return fmt.Errorf("webhook server: %w", err)
	case <-ctx.Done():
	}
	s.log.Info("Shutting down webhook server", "timeout", shutdownTimeout)
	s.setState(ended)
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	err := srv.Shutdown(grace)
	if err != nil {
		err = errors.Join(fmt.Errorf("webhook server: closed running requests after %s: %w", shutdownTimeout, err), srv.Close())
	}
	<-served
	return err
}
