// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package httpserver

import (
	"context"
	"net/http"
)

type stopSignalKey struct{}

// WithStopSignal returns a context for a server that keeps running for a while after signal has ended.
func WithStopSignal(ctx, signal context.Context) context.Context {
	return context.WithValue(ctx, stopSignalKey{}, signal)
}

// Draining returns a handler that tells clients to close their connections, once the stop signal of ctx has come. Their next
// connections then go to another replica.
//
// The server must not close idle connections for that, as SetKeepAlivesEnabled does: a request that is just being sent would fail.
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
