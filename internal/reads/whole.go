// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"context"
	"sync/atomic"
)

// Whole asks a client whether a Get returns the object as the server has sent it. A cache's transform may remove or change fields.
type Whole struct{ confirmed atomic.Bool }

type wholeKey struct{}

// Into returns a context for the Get.
func (w *Whole) Into(ctx context.Context) context.Context {
	return context.WithValue(ctx, wholeKey{}, w)
}

// Confirmed reports whether the client has said yes. A fake client or another cache says nothing.
func (w *Whole) Confirmed() bool { return w.confirmed.Load() }

// Confirm says yes.
func (w *Whole) Confirm() { w.confirmed.Store(true) }

// WholeOf returns the question in ctx, or nil.
func WholeOf(ctx context.Context) *Whole {
	if ctx == nil {
		return nil
	}
	w, _ := ctx.Value(wholeKey{}).(*Whole)
	return w
}
