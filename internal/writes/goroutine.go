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
	contexts sync.Map     // Goroutine -> context.Context
	bound    atomic.Int32 // the size of contexts; lets Context skip the call of Current
)

// Goroutine identifies a goroutine.
type Goroutine string

// Current returns the ID of the calling goroutine. A call takes a few microseconds.
func Current() Goroutine {
	// The runtime exposes the ID only in stack traces, which begin like "goroutine 18 [running]:".
	trace := make([]byte, 40)
	id, _, _ := bytes.Cut(bytes.TrimPrefix(trace[:runtime.Stack(trace, false)], []byte("goroutine ")), []byte(" "))
	return Goroutine(id)
}

// Bind makes Context return ctx in the goroutine g, until Unbind is called.
func (g Goroutine) Bind(ctx context.Context) {
	contexts.Store(g, ctx)
	bound.Add(1)
}

// Unbind undoes Bind.
func (g Goroutine) Unbind() {
	contexts.Delete(g)
	bound.Add(-1)
}

// Context returns the context that is bound to the calling goroutine, or context.Background().
func Context() context.Context {
	if bound.Load() > 0 {
		if ctx, ok := contexts.Load(Current()); ok {
			return ctx.(context.Context)
		}
	}
	return context.Background()
}
