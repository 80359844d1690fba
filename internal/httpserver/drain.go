// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	"context"
	"net/http"
)

type stopSignalKey struct{}

// WithStopSignal returns a copy of ctx that carries signal, for use by Draining. signal is a
// context that ends as soon as the process is asked to stop, whereas the server keeps running until
// ctx ends, which may be later.
func WithStopSignal(ctx, signal context.Context) context.Context {
	return context.WithValue(ctx, stopSignalKey{}, signal)
}

// Draining moves clients away from a server that is about to shut down. It wraps next so that, once
// the process has been asked to stop (see WithStopSignal), every response tells the client to close
// its connection. The client's next connection then goes to another replica.
//
// http.Server.SetKeepAlivesEnabled is no substitute. It closes idle connections from the server's
// side, which fails any request that a client is sending at that moment.
func Draining(ctx context.Context, next http.Handler) http.Handler {
	signal, found := ctx.Value(stopSignalKey{}).(context.Context)
	if !found {
		return next
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if signal.Err() != nil {
			w.Header().Set("Connection", "close") // with HTTP/2, net/http sends GOAWAY instead
		}
		next.ServeHTTP(w, r)
	})
}
