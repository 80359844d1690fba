// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"context"
	"sync/atomic"
)

// Live asks a client to pass its cache. It travels in the context, so it reaches the client through any wrapper.
type Live struct{ granted atomic.Bool }

type liveKey struct{}

// Into returns a context whose reads go to the API server, and are not tracked.
func (l *Live) Into(ctx context.Context) context.Context {
	return context.WithValue(ctx, liveKey{}, l)
}

// Granted reports whether a client has followed the request. A fake client or another cache does not know of it.
func (l *Live) Granted() bool { return l.granted.Load() }

// GrantLive reports whether ctx asks for a live read. If so, the caller must read from the API server.
func GrantLive(ctx context.Context) bool {
	if ctx == nil {
		return false
	}
	l, asked := ctx.Value(liveKey{}).(*Live)
	if asked {
		l.granted.Store(true)
	}
	return asked
}
