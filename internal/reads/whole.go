// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"context"
	"sync/atomic"
)

// Whole lets the caller of a Get find out whether it received the object exactly as the server sent
// it, or whether a cache's transform may have removed or changed fields.
//
// The caller passes the context from Into to the Get, and checks Confirmed afterwards. The client
// uses WholeOf and Confirm.
type Whole struct{ confirmed atomic.Bool }

type wholeKey struct{}

// Into returns a copy of ctx that carries w.
func (w *Whole) Into(ctx context.Context) context.Context {
	return context.WithValue(ctx, wholeKey{}, w)
}

// Confirmed reports whether the client has called Confirm. That never happens with a fake client,
// or for an object from a cache other than Wherry's.
func (w *Whole) Confirmed() bool { return w.confirmed.Load() }

// Confirm records that the Get returns the whole object.
func (w *Whole) Confirm() { w.confirmed.Store(true) }

// WholeOf returns the Whole that ctx carries, or nil.
func WholeOf(ctx context.Context) *Whole {
	if ctx == nil {
		return nil
	}
	w, _ := ctx.Value(wholeKey{}).(*Whole)
	return w
}
