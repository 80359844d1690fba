// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "context"

type lastStartKey struct{}

// WithLastStart returns the context for runnables that are not started again after ctx has ended.
func WithLastStart(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastStartKey{}, ctx.Done())
}

// IsLastStart reports whether ctx ends together with a context from WithLastStart. One that can end
// earlier does not count, because a runnable may stop and start what it runs.
func IsLastStart(ctx context.Context) bool {
	done, ok := ctx.Value(lastStartKey{}).(<-chan struct{})
	return ok && done == ctx.Done()
}

// StoppableController is a controller that tells whether its last Start has returned.
type StoppableController interface{ ControllerHasStopped() bool }
