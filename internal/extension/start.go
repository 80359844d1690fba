// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "context"

type lastStartKey struct{}

// WithLastStart marks ctx as final: runnables started with the returned context will not be
// restarted after it ends.
func WithLastStart(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastStartKey{}, ctx.Done())
}

// IsLastStart reports whether ctx was marked by WithLastStart, and ends exactly when the marked
// context does. A derived context that can be cancelled earlier does not count, because a runnable
// may use one to stop and restart its own components.
func IsLastStart(ctx context.Context) bool {
	done, ok := ctx.Value(lastStartKey{}).(<-chan struct{})
	return ok && done == ctx.Done()
}

// StoppableController is a controller that reports whether its most recent Start has returned.
type StoppableController interface{ ControllerHasStopped() bool }
