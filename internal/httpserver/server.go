// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/go-logr/logr"
)

// These constants limit the time and memory that a client can take up without sending a request.
const (
	headerTimeout  = 32 * time.Second
	maxHeaderBytes = 1 << 20

	// IdleTimeout is longer than the 90 seconds after which Go's clients close an idle connection.
	// Otherwise a client could send a request just as the server closes the connection.
	IdleTimeout = 120 * time.Second
)

// New returns a server that reports its errors to log. It sets no write timeout, because a profile
// runs for as long as the client requests.
func New(handler http.Handler, log logr.Logger) *http.Server {
	return &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       IdleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          newErrorLog(log),
	}
}

// Run describes a single run of a server, from the first connection to the end of the last request.
type Run struct {
	// Name identifies the server in the shutdown message that is written to Log. Log is also added to
	// the Requests context.
	Name string
	Log  logr.Logger

	Server   *http.Server
	Listener net.Listener

	// UseTLSConfig makes the server serve HTTPS with Server.TLSConfig. It is not needed if Listener
	// already handles TLS.
	UseTLSConfig bool

	// Requests is the parent of every request's context, unless Server has a BaseContext. To cancel
	// in-flight requests when the server stops, set it to the context that is passed to Serve.
	Requests context.Context

	// ShutdownTimeout is how long to wait for in-flight requests during shutdown. Nil means no limit.
	ShutdownTimeout *time.Duration
}

// Serve runs the server until ctx ends, and then waits for in-flight requests. It returns an error
// if the listener fails or if requests had to be aborted after ShutdownTimeout. It always closes
// the listener.
func (r Run) Serve(ctx context.Context) error {
	defer func() { _ = r.Listener.Close() }() // ServeTLS leaves it open if it cannot start

	if r.Server.BaseContext == nil {
		r.Server.BaseContext = func(net.Listener) context.Context { return logr.NewContext(r.Requests, r.Log) }
	}

	acceptErr := make(chan error, 1)
	go func() { acceptErr <- r.accept() }()
	select {
	case err := <-acceptErr:
		if !errors.Is(err, http.ErrServerClosed) {
			_ = r.Server.Close() // ends the open connections
			return fmt.Errorf("serve at %s: %w", r.Listener.Addr(), err)
		}
		// The program has closed the server itself, which is not a failure.
		<-ctx.Done()
	case <-ctx.Done():
		// Wait for the goroutine, which returns once shutDown has closed the listener.
		defer func() { <-acceptErr }() //nolint:errcheck // shutDown reports the result
	}
	return r.shutDown(context.WithoutCancel(ctx))
}

// accept serves connections until the server is closed or the listener fails.
func (r Run) accept() error {
	if r.UseTLSConfig {
		return r.Server.ServeTLS(r.Listener, "", "")
	}
	return r.Server.Serve(r.Listener)
}

// shutDown stops the server gracefully, and closes the remaining connections after ShutdownTimeout.
func (r Run) shutDown(ctx context.Context) error {
	r.Log.Info("Shutting down "+r.Name, "addr", r.Listener.Addr().String())

	if r.ShutdownTimeout != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, *r.ShutdownTimeout)
		defer cancel()
	}

	err := r.Server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil {
		return errors.Join(fmt.Errorf("aborted in-flight requests after %s: %w", *r.ShutdownTimeout, err), r.Server.Close())
	}
	return err
}
