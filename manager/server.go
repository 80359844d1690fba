// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/httpserver"
)

// Server runs an HTTP server as a [Runnable]. Set its fields before you add it.
// An http.Server can be started once.
type Server struct {
	// Name is used in logs and errors. Default: the address.
	Name string

	// Server is the HTTP server. Required. If it has a BaseContext, that is
	// used. It serves HTTPS if its TLSConfig has a certificate and there is no
	// Listener.
	Server *http.Server

	// Listener accepts the connections. Start closes it. Default: a listener on
	// the address of Server.
	Listener net.Listener

	// OnlyServeWhenLeader runs the server only on the leader. By default it
	// runs on every replica, starts before everything else and stops last.
	//
	// Do not combine it with LeaderElectionStandDown: the server cannot start
	// again, so the second election would stop the manager.
	OnlyServeWhenLeader bool

	// ShutdownTimeout is how long running requests can take when the server
	// stops. Default: no limit.
	ShutdownTimeout *time.Duration

	// cancelRequests ends the contexts of running requests when the server stops.
	cancelRequests bool

	started atomic.Pointer[http.Server] // the last one
}

// String returns the name of the server for errors and logs.
func (s *Server) String() string {
	switch {
	case s.Name != "":
		return "server " + s.Name
	case s.Listener != nil:
		return "server at " + s.Listener.Addr().String()
	case s.Server != nil:
		return "server at " + s.Server.Addr
	}
	return "server"
}

// NeedLeaderElection implements LeaderElectionRunnable.
func (s *Server) NeedLeaderElection() bool { return s.OnlyServeWhenLeader }

// Start serves until ctx ends and then waits for running requests. It returns
// an error if it cannot listen.
func (s *Server) Start(ctx context.Context) error {
	if s.Server == nil {
		return errors.New("manager.Server: the field Server is nil")
	}
	if s.started.Swap(s.Server) == s.Server {
		return errors.New("manager.Server: Start was called twice; an http.Server cannot serve again, so set Server to a new one")
	}
	logger := log.FromContext(ctx)
	if s.Name != "" {
		logger = logger.WithValues("name", s.Name)
	}
	listener, err := s.listen(ctx)
	if err != nil {
		return err
	}
	run := httpserver.Run{
		Name: "server", Log: logger, Server: s.Server, Listener: listener, UseTLSConfig: s.servesTLS(),
		Requests: context.WithoutCancel(ctx), ShutdownTimeout: s.ShutdownTimeout,
	}
	if s.cancelRequests {
		run.Requests = ctx
	}
	if s.Listener == nil && s.Server.TLSConfig != nil && !run.UseTLSConfig {
		logger.Info("The TLSConfig of the server has no certificate, so it serves plain HTTP")
	}
	logger.Info("starting server", "addr", listener.Addr().String())
	return run.Serve(ctx)
}

func (s *Server) listen(ctx context.Context) (net.Listener, error) {
	if s.Listener != nil {
		return s.Listener, nil
	}
	address := s.Server.Addr
	if address == "" {
		address = ":http"
	}
	return (&net.ListenConfig{}).Listen(ctx, "tcp", address)
}

func (s *Server) servesTLS() bool {
	config := s.Server.TLSConfig
	if s.Listener != nil || config == nil {
		return false
	}
	return httpserver.HasCertificate(config) || config.GetConfigForClient != nil
}
