// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"context"
	"sync/atomic"
)

// Live is a request to read from the API server instead of the cache. It travels in the context, so
// it reaches the client through any wrapper.
//
// The caller passes the context from Into to a read, and can check Granted afterwards. The client
// uses GrantLive.
type Live struct{ granted atomic.Bool }

type liveKey struct{}

// Into returns a copy of ctx that carries l. Reads with that context go to the API server, and
// TrackReads does not record them.
func (l *Live) Into(ctx context.Context) context.Context {
	return context.WithValue(ctx, liveKey{}, l)
}

// Granted reports whether a client has honoured the request. Other readers, such as a fake client,
// ignore it.
func (l *Live) Granted() bool { return l.granted.Load() }

// GrantLive reports whether ctx carries a Live request, and marks that request as granted. If it
// returns true, the caller must read from the API server.
func GrantLive(ctx context.Context) bool {
	if ctx == nil {
		return false
	}

	l, ok := ctx.Value(liveKey{}).(*Live)
	if ok {
		l.granted.Store(true)
	}
	return ok
}
