// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "context"

type lastStartKey struct{}

// WithLastStart returns a copy of ctx that tells runnables that they will not be restarted after
// ctx ends. A controller can then free the watches that it would otherwise keep for its next Start.
func WithLastStart(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastStartKey{}, ctx.Done())
}

// IsLastStart reports whether a runnable that is started with ctx can assume that it will not be
// restarted. That is the case if ctx comes from WithLastStart. A derived context that can be
// cancelled earlier does not count, because a runnable may use one to stop and restart its own
// components.
func IsLastStart(ctx context.Context) bool {
	done, ok := ctx.Value(lastStartKey{}).(<-chan struct{})
	return ok && done == ctx.Done()
}

// StoppableController is a controller that reports whether its most recent Start has returned.
type StoppableController interface{ ControllerHasStopped() bool }
