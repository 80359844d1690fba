// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package writes

import (
	"bytes"
	"context"
	"runtime"
	"sync"
	"sync/atomic"
)

var (
	contexts sync.Map     // by Goroutine
	bound    atomic.Int32 // their number
)

// Goroutine identifies a goroutine.
type Goroutine string

// Current returns the calling goroutine. That takes some microseconds.
func Current() Goroutine {
	trace := make([]byte, 40)
	id, _, _ := bytes.Cut(bytes.TrimPrefix(trace[:runtime.Stack(trace, false)], []byte("goroutine ")), []byte(" "))
	return Goroutine(id)
}

// Bind makes Context return ctx in the goroutine, until Unbind is called.
func (g Goroutine) Bind(ctx context.Context) {
	contexts.Store(g, ctx)
	bound.Add(1)
}

// Unbind undoes Bind.
func (g Goroutine) Unbind() {
	contexts.Delete(g)
	bound.Add(-1)
}

// Context returns the context that is bound to the calling goroutine, or an empty one.
func Context() context.Context {
	if bound.Load() > 0 {
		if ctx, ok := contexts.Load(Current()); ok {
			return ctx.(context.Context)
		}
	}
	return context.Background()
}
