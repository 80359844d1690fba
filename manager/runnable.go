// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
)

// Runnable is something that a manager runs, such as a controller, a cache or a
// server.
type Runnable interface {
	// Start blocks until the runnable has finished or ctx ends. After ctx has
	// ended it should return soon: the manager waits only for its
	// GracefulShutdownTimeout. An error stops the manager. Nil does not, so a
	// job that runs once can simply return. A panic ends the process.
	Start(ctx context.Context) error
}

// RunnableFunc is a function that implements [Runnable].
type RunnableFunc func(context.Context) error

// Start calls r.
func (r RunnableFunc) Start(ctx context.Context) error { return r(ctx) }

// LeaderElectionRunnable is a [Runnable] that says whether it needs leadership.
// Runnables without this method run only on the leader.
type LeaderElectionRunnable interface {
	NeedLeaderElection() bool
}

// warmupRunnable can prepare itself before the process is the leader. Warmup
// blocks like Start. Its context ends when the manager stops, not when the
// process becomes the leader.
type warmupRunnable interface {
	Runnable
	Warmup(context.Context) error
}

// warmup runs the Warmup method of a runnable.
type warmup struct{ warmupRunnable }

func (w warmup) Start(ctx context.Context) error { return w.Warmup(ctx) }

// nilRunnable stands for a nil that was added. A test of a program's setup may
// add one, because it never starts the manager.
type nilRunnable struct{}

func (nilRunnable) Start(context.Context) error { return errors.New("nil was passed to Manager.Add") }

func (nilRunnable) NeedLeaderElection() bool { return false }

// runnableName returns the name of a runnable for errors and logs.
func runnableName(r Runnable) string {
	switch r := r.(type) {
	case warmup:
		return "warm-up of " + runnableName(r.warmupRunnable)
	case fmt.Stringer:
		return r.String()
	case RunnableFunc:
		if f := runtime.FuncForPC(reflect.ValueOf(r).Pointer()); f != nil {
			return f.Name()
		}
	}
	return fmt.Sprintf("%T", r)
}
