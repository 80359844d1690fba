// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import "context"

// Key is the context key of the *Calls of a reconcile.
type Key struct{}

// Ensure returns a context that carries a Calls. A controller's reconcile context already carries
// one, so it is returned unchanged.
func Ensure(ctx context.Context) context.Context {
	if ctx.Value(Key{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, Key{}, new(Calls))
}

// From returns the Calls in ctx, or an empty one if there is none.
func From(ctx context.Context) *Calls {
	if calls, ok := ctx.Value(Key{}).(*Calls); ok {
		return calls
	}
	return new(Calls)
}
